<!-- The line's plans for an amount, side by side with their cost and annual rate. 0 periods is no plan. -->
<script lang="ts">
  import { Problem } from '../../src/api/http';
  import { t } from '../../src/state/preferences.svelte';
  import { Query } from '../../src/state/query.svelte';
  import { money } from '../../src/text/money';
  import type { CreditLine, Money, Schedule } from '../api/resources';
  import { percent } from '../text/words';
  import Choices from '../ui/Choices.svelte';
  import { quote } from './facts';

  interface Props { line: CreditLine; operation: 'pay' | 'draw'; amount?: Money; periods: number }
  let { line, operation, amount, periods = $bindable() }: Props = $props();

  /** A session's requests are limited, so quotes wait for a pause in typing. */
  const PAUSE_MS = 300;
  const minor = $derived(amount && amount.amount <= line.available.amount ? String(amount.amount) : '');
  let settled = $state('');
  $effect(() => {
    const timer = setTimeout((value: string) => (settled = value), PAUSE_MS, minor);
    return () => clearTimeout(timer);
  });

  async function offer(count: number): Promise<Schedule[]> {
    try {
      const { schedule } = await quote(line.name, operation, amount, count);
      return schedule ? [schedule] : [];
    } catch (error) {
      // Such as a plan above the cost cap.
      if (error instanceof Problem && !error.isOpen) return [];
      throw error;
    }
  }
  // An amount is quoted once, and not again after the payment has used the limit.
  const offers: Query<Schedule[]> = new Query(
    () => (minor && minor === settled ? `${line.name} ${minor}` : ''),
    async () => offers.data ?? (await Promise.all(line.rates.instalment_fees.map((plan) => offer(plan.periods)))).flat(),
  );
  $effect(() => {
    if (!offers.data?.some((schedule) => schedule.periods.length === periods)) periods = 0;
  });

  const rate = $derived(percent(line.rates.annual_interest_ppm));
  const choices = $derived([
    operation === 'pay'
      ? { value: 0, title: t('With the next bill', '下期账单一次还'), note: t('Free if paid on time', '按时还款免息') }
      : { value: 0, title: t('Repay at any time', '随借随还'), note: t('Interest by the day', '按日计息'), end: t(`${rate} a year`, `年化 ${rate}`) },
    ...(offers.data ?? []).map(({ periods: all, total_cost, apr_simple_percent }) => ({
      value: all.length,
      title: `${money(all[0]?.payment ?? total_cost)} × ${t(`${all.length} months`, `${all.length} 期`)}`,
      note: t(`Costs ${money(total_cost)}`, `总费用 ${money(total_cost)}`),
      end: t(`${apr_simple_percent}% a year`, `年化 ${apr_simple_percent}%`),
    })),
  ]);
</script>

<Choices title={t('Repayment', '还款方式')} {choices} bind:value={periods} />
{#if !amount}<p class="note center">{t('Enter an amount to compare instalment plans.', '输入金额后可比较分期方案。')}</p>{/if}
