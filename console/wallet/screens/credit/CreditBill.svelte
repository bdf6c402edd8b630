<!-- The id is the product and the bill's number: `pay-later.3`. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { splitLineId } from '../../api/lines';
  import type { CreditActivity, CreditBill, CreditBillPart, CreditLine, Money } from '../../api/resources';
  import type { Fact } from '../../pay/confirmation';
  import { word } from '../../text/words';
  import Facts from '../../ui/Facts.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Activities from './Activities.svelte';

  let { id }: { id: string } = $props();
  const ROWS = 25;
  const CONVERTIBLE = ['purchases', 'cash', 'revolving', 'principal'];
  const { product, line, part: number } = $derived(splitLineId(id));
  const credit = query<CreditLine>(() => line);
  const overdue = $derived(credit.data?.past_due.amount ? money(credit.data.past_due) : '');
  const itemized = query<{ bill: CreditBill; parts: CreditBillPart[]; activities: CreditActivity[] }>(() => `${line}/bills/${number}`);
  let rows = $state(ROWS);

  const PARTS: Record<string, string> = $derived({
    purchases: t('Purchases', '消费'), cash: t('Cash borrowed', '借款'), revolving: t('Carried over', '上期结转'), instalment: t('Instalment', '分期本金'),
    interest: t('Interest', '利息'), fee: t('Fees', '费用'), penalty: t('Penalties', '罚息和违约金'), past_due: t('Overdue from before', '往期逾期'),
    principal: t('Principal', '本金'),
  });

  const partName = ({ kind, plan }: CreditBillPart) => (PARTS[kind] ?? word(kind)) + (plan ? t(`, plan ${plan}`, `（分期 ${plan}）`) : '');

  function factsOf(bill: CreditBill): Fact[] {
    const unpaid: [string, Money][] = [[t('Still to pay', '剩余应还'), bill.unpaid], [t('Minimum', '最低还款'), bill.unpaid_minimum]];
    return [...unpaid.flatMap(([label, amount]): Fact[] => (amount.amount ? [[label, money(amount)]] : [])), [bill.state === 'billed' ? t('Due on', '还款日') : t('Original due date', '原还款日'), bill.due_date]];
  }
</script>

<Screen title={t('Credit bill', '信用账单')} back="/line/{product}">
  <Loaded query={itemized}>
    {#snippet children({ bill, parts, activities })}
      <div class="card stack">
        <div>
          <p class="note">{bill.bill_date} · {word(bill.state)}</p>
          <p class="figure">{money(bill.total ?? bill.unpaid)}</p>
          <Facts facts={factsOf(bill)} />
        </div>
        {#if bill.unpaid.amount && overdue}<p class="error">{t(`${overdue} is overdue, and must be repaid now.`, `已逾期 ${overdue}，请立即还款。`)}</p>{/if}
        {#if bill.unpaid.amount}<a class="button primary" href="#/repay-line/{product}">{t('Repay', '立即还款')}</a>{/if}
        {#if bill.state === 'billed' && credit.data?.state === 'active' && parts.some(({ kind }) => CONVERTIBLE.includes(kind))}
          <a class="button" href="#/convert/{product}">{t('Pay in instalments', '账单分期')}</a>
        {/if}
      </div>
      <h2 class="heading">{t('In this bill', '账单构成')}</h2>
      <div class="list">{#each parts as part, index (index)}<Row title={partName(part)} end={money(part.amount)} />{/each}</div>
      {#if activities.length}
        <h2 class="heading">{t('Activity in this cycle', '本期交易')}</h2>
        <p class="note">{t('These are whole amounts. A plan is billed one instalment at a time.', '以下为交易全额，分期交易按期计入账单。')}</p>
        <Activities activities={activities.slice(0, rows)} {product} />
      {/if}
      {#if activities.length > rows}<button onclick={() => (rows += ROWS)}>{t('Show more', '显示更多')}</button>{/if}
    {/snippet}
  </Loaded>
</Screen>
