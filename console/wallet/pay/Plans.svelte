<!-- The line's plans for an amount, side by side with their cost and annual rate. 0 periods is no plan. -->
<script lang="ts">
  import { t } from '../../src/state/preferences.svelte';
  import { Query } from '../../src/state/query.svelte';
  import type { CreditLine, Money, Schedule } from '../api/resources';
  import { percent } from '../text/words';
  import Choices from '../ui/Choices.svelte';
  import { scheduleChoice, schedulesOf } from './schedules';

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

  // An amount is quoted once, and not again after the payment has used the limit.
  const offers: Query<Schedule[]> = new Query(
    () => (minor && minor === settled ? `${line.name} ${minor}` : ''),
    async () => offers.data ?? schedulesOf(line, operation, amount),
  );
  $effect(() => {
    if (!offers.data?.some((schedule) => schedule.periods.length === periods)) periods = 0;
  });

  const rate = $derived(percent(line.rates.annual_interest_ppm));
  const choices = $derived([
    operation === 'pay'
      ? { value: 0, title: t('With the next bill', '下期账单一次还'), note: t('Free if paid on time', '按时还款免息') }
      : { value: 0, title: t('Repay at any time', '随借随还'), note: t(`Interest by the day · ${rate} a year`, `按日计息 · 年化 ${rate}`) },
    ...(offers.data ?? []).map(scheduleChoice),
  ]);
</script>

<Choices title={t('Repayment', '还款方式')} {choices} bind:value={periods} />
{#if !amount}<p class="note center">{t('Enter an amount to compare instalment plans.', '输入金额后可比较分期方案。')}</p>{/if}
