<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditPlan } from '../../api/resources';
  import Row from '../../ui/Row.svelte';

  let { name }: { name: string } = $props();
  const plan = query<CreditPlan>(() => name);
</script>

{#if plan.data}
  {const { schedule, unbilled_periods: left } = $derived(plan.data)}
  <Row
    title={t(`${left.length} of ${schedule.periods.length} months to come`, `共 ${schedule.periods.length} 期，${left.length} 期未出账`)}
    note={t(`${schedule.apr_simple_percent}% a year`, `年化 ${schedule.apr_simple_percent}%`)} end={left[0] && t(`${money(left[0].payment)} next`, `下期 ${money(left[0].payment)}`)}
  />
{/if}
