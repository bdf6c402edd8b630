<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditLine, CreditQuote, Money, Schedule } from '../../api/resources';
  import type { Fact } from '../../pay/confirmation';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { statementOf } from '../../text/statement';
  import Facts from '../../ui/Facts.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Status from '../../ui/Status.svelte';
  import Periods from './Periods.svelte';
  import { REASON_BYTES } from './cases';
  import { highestCost, isListed, principalOf } from './restructuringCost';

  const PERIODS_MAX = 360;

  let { id }: { id: string } = $props();
  const line = query<CreditLine>(() => `${session.account}/credit-lines/${id}`);
  const title = $derived(t('Ask for restructuring', '申请债务重组'));
  let periods = $state(12);
  let reason = $state('');
  const quote = query<CreditQuote>(() => {
    if (!line.data || line.data.restructuring_request || !Number.isInteger(periods) || periods < 1 || periods > PERIODS_MAX) return '';
    return `${line.data.name}/quote?operation=request_restructuring&periods=${periods}&pricing=${isListed(line.data, periods) ? 'listed' : 'daily'}`;
  });
  const plan = $derived(quote.data?.schedule);

  const binding = (months: number, cost?: Money): Fact[] => [
    [t('Plan', '分期'), t(`${months} months`, `${months} 期`)], [t('Costs at most', '总费用上限'), cost ? money(cost) : ''],
  ];

  const termsOf = (current: CreditLine, schedule: Schedule): Fact[] => [
    [t('Principal', '本金'), money(principalOf(schedule))],
    ...binding(schedule.periods.length, highestCost(current, schedule)),
    [t('If granted today', '如今日获批'), money(schedule.total_cost), t(`${schedule.apr_simple_percent}% a year`, `年化 ${schedule.apr_simple_percent}%（单利）`)],
  ];

  function ask(current: CreditLine, schedule: Schedule) {
    const body = { periods: schedule.periods.length, cost_max_minor: highestCost(current, schedule).amount, reason: statementOf(reason, REASON_BYTES) };
    sheet.open({ title, facts: termsOf(current, schedule), path: `${current.name}:request-restructuring`, body, password: 'field' });
  }
</script>

<Screen {title} back="/line/{id}">
  <Loaded query={line}>
    {#snippet children(current)}
      {#if current.restructuring_request}
        {const { decide_date: deadline, periods: months, cost_max } = $derived(current.restructuring_request)}
        <div class="card" role="status">
          <Status tone="wait" title={t('Waiting for the lender', '等待授信方答复')} text={t(`An answer is due by ${deadline}. Your bills stay due meanwhile.`, `授信方应在 ${deadline} 前答复，其间账单仍须按期偿还。`)} />
          <Facts facts={binding(months, cost_max)} />
        </div>
      {:else}
        <Form verb={t('Accept and send', '同意方案并提交')} run={() => plan && ask(current, plan)} disabled={!plan}>
          <div class="card stack">
            <p>{t('The lender can put your undisputed debt into one new plan.', '授信方可将你的无争议欠款合并为一笔新的分期。')}</p>
            <label>{t('Months that you propose', '期望期数')}<input type="number" bind:value={periods} min="1" max={PERIODS_MAX} required /></label>
            {#if plan || quote.problem}<Loaded query={quote}>{#if plan}<Facts facts={termsOf(current, plan)} />{/if}</Loaded>{/if}
            <label>{t('Your reason', '申请理由')}<textarea bind:value={reason} rows="2" required></textarea></label>
          </div>
          <p class="warning">
            {t('The lender can grant only these months, at this cost or less, and does not ask you again.', '授信方只能按此期数、以不高于上限的费用批准，不再另行确认。')}
            {t('Unpaid charges join your next bill. Restructuring freezes your credit, and goes on your credit record.', '未还息费计入下期账单。重组后额度将被冻结，并记入信用记录。')}
          </p>
        </Form>
        {#if plan}
          <h2 class="heading">{t('The schedule, if granted today', '还款计划（如今日获批）')}</h2>
          <Periods periods={plan.periods} />
        {/if}
      {/if}
    {/snippet}
  </Loaded>
</Screen>
