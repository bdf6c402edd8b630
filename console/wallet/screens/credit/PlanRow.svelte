<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { splitLineId } from '../../api/lines';
  import type { CreditPlan } from '../../api/resources';
  import Row from '../../ui/Row.svelte';

  let { id }: { id: string } = $props();
  const { line, part } = $derived(splitLineId(id));
  const plan = query<CreditPlan>(() => `${line}/plans/${part}`);
</script>

{#if plan.data}
  {const { schedule, unbilled_periods: left } = $derived(plan.data)}
  <Row
    title={t(`${left.length} of ${schedule.periods.length} months to come`, `共 ${schedule.periods.length} 期，${left.length} 期未出账`)} href="/plan/{id}"
    note={t(`${schedule.apr_simple_percent}% a year`, `年化 ${schedule.apr_simple_percent}%`)} end={left[0] && t(`${money(left[0].payment)} next`, `下期 ${money(left[0].payment)}`)}
  />
{/if}
