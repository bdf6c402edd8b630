<script lang="ts">
  import { settlePlan } from '../../actions/credit';
  import { idOf } from '../../api/http';
  import type { CreditLine, CreditPlan, Money } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { money } from '../../text/money';
  import Act from '../../ui/Act.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';

  let { line, number, price }: { line: CreditLine; number: number; price: Money } = $props();
  const plan = query<CreditPlan>(() => `${line.name}/plans/${number}`);
  const title = $derived(t(`Plan ${number} of ${idOf(line.name)}: periods to be billed`, `${idOf(line.name)} 分期计划 ${number}：未出账期次`));
</script>

<Panel {title}>
  {#snippet tools()}<Act action={settlePlan(line, number, price)} text={t('Settle early', '提前结清')} disabled={!price.amount} />{/snippet}
  <Loaded query={plan}>
    {#snippet children({ schedule, unbilled_periods })}
      <Table {title} rows={unbilled_periods} headings={[t('Period', '期次'), t('Due', '还款日'), t('#Principal', '#本金'), t('#Interest', '#利息'), t('#Fee', '#手续费'), t('#Payment', '#应还')]}>
        {#snippet row(period)}
          <!-- The API numbers the unbilled periods from 1 again. -->
          <th scope="row">{schedule.periods.filter(({ due_date }) => due_date <= period.due_date).length} / {schedule.periods.length}</th>
          <td>{period.due_date}</td>
          {#each [period.principal, period.interest, period.fee, period.payment] as part, index (index)}<td class="number">{money(part)}</td>{/each}
        {/snippet}
      </Table>
    {/snippet}
  </Loaded>
</Panel>
