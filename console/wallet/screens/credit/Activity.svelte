<!-- A purchase, loan, repayment or refund of a line, with its dispute. -->
<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { plusDays } from '../../../src/text/time';
  import { splitLineId } from '../../api/lines';
  import type { CreditActivity, CreditCase, CreditLine, Page } from '../../api/resources';
  import { word, wordIn } from '../../text/words';
  import Facts from '../../ui/Facts.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Reference from '../../ui/Reference.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Status from '../../ui/Status.svelte';
  import { activityAmount, activityTitle } from './activity';
  import { CASES, caseNote } from './cases';

  let { id }: { id: string } = $props();
  const [POLL_MS, DISPUTE_DAYS] = [3000, 180];
  const { product, line, part } = $derived(splitLineId(id));
  const found = query<CreditActivity>(() => `${line}/activities/${part}`, POLL_MS);
  const isPurchase = $derived(found.data?.kind === 'purchase' && found.data.state === 'done');
  const credit = query<CreditLine>(() => (isPurchase ? line : ''));
  const cases = query<Page<CreditCase>>(() => (isPurchase ? `${line}/cases?limit=1000` : ''));
  const history = $derived(cases.data?.data.filter(({ purchase }) => purchase === found.data?.name));
  const deadline = $derived(credit.data?.disputes?.find(({ purchase }) => purchase === found.data?.name)?.decide_date);
</script>

<Screen title={found.data ? activityTitle(found.data) : t('Details', '交易详情')} back="/line/{product}">
  <Loaded query={found}>
    {#snippet children(activity)}
      {const { kind, state, date, plan, repayment } = $derived(activity)}
      {const payee = $derived(kind === 'purchase' ? activity.payee : undefined)}
      <div class="card">
        {#if payee}<h2 class="center"><Name of={payee} /></h2>{/if}
        <p class="figure center">{money(activityAmount(activity))}</p>
        {#if deadline}
          <Status tone="wait" title={word('disputed')} text={t(`The lender should decide by ${deadline}. The disputed amount is not due meanwhile.`, `授信方应在 ${deadline} 前处理，其间争议金额无需还款。`)} />
        {:else if state === 'done'}
          <Status tone="good" title={t('Successful', '交易成功')} />
        {:else if state === 'pending'}
          <Status tone="busy" title={t('In progress', '处理中')} text={t('Do not pay again.', '请勿重复支付。')} />
        {:else if state === 'bounced'}
          <Status tone="bad" title={word(state)} text={t('The bank took it back. It does not count as repaid.', '银行已撤回款项，不计为还款。')} />
        {:else}
          <Status tone="bad" title={word(state)} text={t('It has not changed what you owe.', '欠款未因此变化。')} />
        {/if}
        <Facts facts={[[t('Credit', '信用账户'), word(product)], [t('Date', '日期'), date]]} />
      </div>
      {#if plan && state === 'done'}<div class="list"><Row icon="bill" title={t('Instalment plan', '分期详情')} href="/plan/{product}.{plan}" /></div>{/if}
      {#if repayment}<div class="list"><Row icon="card" title={t('Progress at the bank', '银行处理进度')} href="/repayment/{idOf(repayment)}" /></div>{/if}
      {#if history?.length}
        <div class="list">
          {#each history as entry, index (index)}<Row title={wordIn(CASES, entry.kind)} note={caseNote(entry)} />{/each}
        </div>
      {:else if history && credit.data && credit.data.date <= plusDays(date, DISPUTE_DAYS)}
        <a class="button" href="#/dispute/{id}">{t('Dispute this purchase', '对此消费提出争议')}</a>
      {/if}
      <Reference of={part} other={payee} />
    {/snippet}
  </Loaded>
</Screen>
