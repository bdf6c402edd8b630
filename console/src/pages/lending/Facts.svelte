<script lang="ts">
  import type { Case } from '../../api/cases';
  import { idOf } from '../../api/http';
  import type { BorrowerRequest, Money } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { money } from '../../text/money';
  import { time } from '../../text/time';
  import Badge from '../../ui/Badge.svelte';
  import Name from '../../ui/Name.svelte';
  import Panel from '../../ui/Panel.svelte';
  import { term } from './terms';

  let { seen }: { seen: Case } = $props();
  const { application, incident, line, purchase } = $derived(seen);
  const dispute = $derived(line?.disputes?.find((each) => each.purchase === seen.name));
  const request = $derived(purchase || incident ? undefined : line?.restructuring_request);
  const statement = $derived(incident?.appeal?.statement ?? (dispute ?? request)?.reason);
  const minute = (at?: string) => at && time(at).slice(0, 16);
  const unlessZero = (value?: Money) => (value?.amount ? value : undefined);
</script>

{#snippet fact(title: string, value?: string | number | Money)}
  {#if value}<dt>{title}</dt><dd>{typeof value === 'object' ? money(value) : value}</dd>{/if}
{/snippet}

{#snippet dates({ open_date, decide_date }: BorrowerRequest)}
  {@render fact(t('Submitted', '提交时间'), open_date)}
  {@render fact(t('Deadline', '处理期限'), decide_date)}
{/snippet}

<Panel title={t('Facts', '基本情况')}>
  {#if statement}
    <figure class="inset"><figcaption class="note">{t('The customer says', '用户陈述')}</figcaption>{statement}</figure>
  {/if}
  <dl class="facts">
    <dt>{t('Customer', '用户')}</dt><dd><Name name={seen.account} /></dd>
    {#if application}
      {@render fact(t('Product', '产品'), application.product)}
      {@render fact(t('State', '状态'), term(application.state))}
      {@render fact(t('Reasons', '原因'), application.reasons.map(term).join(t(', ', '、')))}
      {@render fact(t('Requested limit', '申请额度'), application.requested_limit)}
      {@render fact(application.state === 'granted' ? t('Granted limit', '授信额度') : t('The policy proposes', '建议额度'), unlessZero(application.limit))}
      {@render fact(t('Paid in six months', '近六个月支出'), application.payments)}
      {@render fact(t('Income in six months', '近六个月收入'), application.income)}
      {@render fact(t('Submitted', '提交时间'), minute(application.create_time))}
      {@render fact(t('Deadline', '处理期限'), minute(application.due_time))}
      {@render fact(t('Decision id', '决策编号'), application.decision_id)}
    {/if}
    {#if incident?.appeal}
      {const { state, review, due_time, decision_id } = $derived(incident.appeal)}
      {@render fact(t('Incident', '负面记录'), `${term(incident.kind)} · ${minute(incident.time)}`)}
      <dt>{t('Source', '来源')}</dt><dd>{#if incident.kind === 'default'}<Name name={incident.source} />{:else}{incident.source}{/if}</dd>
      {@render fact(t('Amount', '金额'), incident.amount)}
      <dt>{t('Appeal', '申诉')}</dt><dd>{t(`${review} of 3`, `第 ${review} 次，最多 3 次`)} <Badge value={state} /></dd>
      {@render fact(t('Deadline', '处理期限'), minute(due_time))}
      {@render fact(t('Decision id', '决策编号'), decision_id)}
    {/if}
    {#if purchase}
      {@render fact(t('Purchase', '消费'), `${money(purchase.amount)} · ${purchase.date}`)}
      <dt>{t('Paid to', '收款方')}</dt><dd><Name name={purchase.payee} /></dd>
    {/if}
    {#if dispute}
      {@render fact(t('Disputed', '争议金额'), dispute.amount)}
      {@render dates(dispute)}
    {/if}
    {#if request}
      {@render fact(t('Requested periods', '申请期数'), request.periods)}
      {@render fact(t('Highest accepted cost', '借款人接受的费用上限'), request.cost_max)}
      {@render dates(request)}
    {/if}
    {#if line}
      <dt>{t('Line', '额度')}</dt><dd>{idOf(line.name)} <Badge value={line.state} /></dd>
      {@render fact(t('Owed', '待还'), line.owed)}
      {@render fact(t('Principal', '本金'), unlessZero(line.principal))}
      {@render fact(t('Interest', '利息'), unlessZero(line.interest))}
      {@render fact(t('Fees and penalties', '费用与罚息'), unlessZero(line.fees))}
      {@render fact(t('Past due', '逾期金额'), unlessZero(line.past_due))}
      {@render fact(t('Days overdue', '逾期天数'), line.days_past_due)}
      {@render fact(t('Withheld by disputes', '争议暂缓金额'), unlessZero(line.disputed))}
      {@render fact(t('To recover', '待追偿'), unlessZero(line.written_off))}
      {@render fact(t('Autopay', '自动还款'), line.is_autopay_blocked ? t('Stopped by a freeze', '因冻结无法扣款') : term(line.autopay))}
    {/if}
  </dl>
</Panel>

<style>
  figure { overflow-wrap: anywhere; }
</style>
