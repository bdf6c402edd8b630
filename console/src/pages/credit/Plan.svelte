<script lang="ts">
  import { idOf } from '../../api/http';
  import type { CreditPlan } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { money } from '../../text/money';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';

  let { line, number }: { line: string; number: number } = $props();
  const plan = query<CreditPlan>(() => `${line}/plans/${number}`);
  const title = $derived(t(`Plan ${number} of ${idOf(line)}: periods to be billed`, `${idOf(line)} 分期计划 ${number}：未出账期次`));
</script>

<Panel {title}>
  <Loaded query={plan}>
    {#snippet children({ schedule, unbilled_periods })}
      <Table {title} rows={unbilled_periods} headings={[t('Period', '期次'), t('Due', '还款日'), t('#Principal', '#本金'), t('#Interest', '#利息'), t('#Fee', '#手续费'), t('#Payment', '#应还')]}>
        {#snippet row(period)}
          <th scope="row">{period.number} / {schedule.periods.length}</th>
          <td>{period.due_date}</td>
          {#each [period.principal, period.interest, period.fee, period.payment] as part, index (index)}<td class="number">{money(part)}</td>{/each}
        {/snippet}
      </Table>
    {/snippet}
  </Loaded>
</Panel>
