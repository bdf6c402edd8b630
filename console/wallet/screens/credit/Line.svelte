<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { Query, query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { lends } from '../../api/lines';
  import type { CreditActivity, CreditBill, CreditLine, Page } from '../../api/resources';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { word } from '../../text/words';
  import Loaded from '../../ui/Loaded.svelte';
  import Message from '../../ui/Message.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Activities from './Activities.svelte';
  import Due from './Due.svelte';
  import Limit from './Limit.svelte';
  import PlanRow from './PlanRow.svelte';
  import { withRepayable } from './repayment';

  let { id }: { id: string } = $props();
  const name = $derived(`${session.account}/credit-lines/${id}`);
  const credit = new Query(() => name, withRepayable);
  const lines = query<Page<CreditLine>>(() => `credit-lines?account=${session.account}`);
  const bills = query<Page<CreditBill>>(() => `${name}/bills?limit=12`);
  const activities = query<Page<CreditActivity>>(() => `${name}/activities?limit=15`);

  function autopayOf({ autopay, autopay_card, is_autopay_blocked }: CreditLine) {
    if (autopay === 'off') return word('off');
    if (is_autopay_blocked) return t('Stopped by a freeze', '钱包冻结，无法扣款');
    return `${t('On', '已开启')} · ${word(autopay)} · ${autopay_card ? t('From card', '银行卡扣款') : t('From balance', '余额扣款')}`;
  }

  function close({ owed }: CreditLine) {
    sheet.open({
      title: t(`Close ${word(id)}`, `关闭${word(id)}`),
      facts: [
        [t('Limit', '额度'), t('Ends at once', '立即失效'), t('You can apply again', '之后可重新申请')],
        [t('Still owed', '剩余欠款'), money(owed), owed.amount ? t('It is billed as before', '仍将照常出账计息') : undefined],
      ],
      path: `${name}:close`, body: {}, password: 'field', next: '/credit',
    });
  }
</script>

<Screen title={word(id)} back="/credit">
  <Loaded query={credit}>
    {#snippet children(line)}
      <Limit {line} all={lines.data?.data} />
      <Due {line} />
      <div class="pair">
        {#if lends(line, lines.data?.data)}<a class="button primary" href="#/borrow/{id}">{t('Borrow', '借款')}</a>{/if}
        {#if line.repayable.amount}<a class="button" href="#/repay-line/{id}">{t('Repay', '还款')}</a>{/if}
      </div>
      {#if line.is_autopay_blocked}
        <p class="warning"><Message text={t('Autopay cannot pay from a frozen wallet. Contact customer support.', '钱包冻结期间无法自动还款，请联系客服。')} /></p>
      {/if}
      <div class="list">
        {#if line.owed.amount}
          <Row
            title={t('Repay everything', '全部结清')} end={money(line.owed)} href="/repay-line/{id}?all=1"
            note={line.repayable.amount ? undefined : t('Nothing is due now. This repays early.', '当前没有应还款项，可提前结清。')}
          />
        {/if}
        <Row title={t('Autopay', '自动还款')} note={autopayOf(line)} href="/line-autopay/{id}" />
      </div>
      <h2 class="heading">{t('Bills', '账单')}</h2>
      <div class="list">
        {#each bills.data?.data ?? [] as bill (bill.number)}
          <Row title={word(bill.state)} note={t(`Issued on ${bill.bill_date}`, `账单日 ${bill.bill_date}`)} end={money(bill.total ?? bill.unpaid)} href="/credit-bill/{id}.{bill.number}" />
        {/each}
        {#if line.next_bill_date && line.state !== 'closed'}<Row title={t('Next bill', '下一账单日')} end={line.next_bill_date} />{/if}
      </div>
      {#if line.open_plans.length}
        <h2 class="heading">{t('Instalment plans', '分期')}</h2>
        <div class="list">{#each line.open_plans as number (number)}<PlanRow id="{id}.{number}" />{/each}</div>
      {/if}
      {#if line.pending.length || activities.data?.data.length}
        <h2 class="heading">{t('Recent', '最近明细')}</h2>
        <Activities activities={[...line.pending, ...(activities.data?.data ?? [])]} product={id} />
      {/if}
      <div class="list">
        <Row title={t('Rates and penalties', '利率与罚息')} href="/rates/{id}" />
        <Row title={t('Disputes and decisions', '争议与处理结果')} note={line.disputes?.length ? t('A dispute is open', '有争议处理中') : undefined} href="/decisions/{id}" />
        <Row title={t('Credit record', '信用记录')} href="/record/{id}" />
        {#if line.owed.amount > line.written_off.amount}
          <Row title={t('Trouble repaying?', '还款有困难？')} note={line.restructuring_request && t('Waiting for the lender', '等待授信方答复')} href="/restructure/{id}" />
        {/if}
      </div>
      {#if !line.state.startsWith('closed')}<button class="danger" onclick={() => close(line)}>{t('Close this service', '关闭服务')}</button>{/if}
    {/snippet}
  </Loaded>
</Screen>
