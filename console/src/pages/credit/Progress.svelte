<!-- The cells of one repayment's row. -->
<script lang="ts">
  import type { Repayment } from '../../api/resources';
  import { query } from '../../state/query.svelte';
  import { label, toneOf } from '../../text/labels';
  import { money } from '../../text/money';
  import { date, timeOfDay } from '../../text/time';
  import Loaded from '../../ui/Loaded.svelte';

  let { name }: { name: string } = $props();
  const repayment = query<Repayment>(() => name, 1500);
  const began = $derived(repayment.data?.progress[0]?.reach_time);
</script>

<th scope="row">{repayment.data ? money(repayment.data.amount) : '–'}<br /><span class="note">{began && date(began)}</span></th>
<td>
  <Loaded query={repayment}>
    {#snippet children({ kind, state, progress })}
      {#if kind !== 'repayment'}<span class="note">{label(kind)}</span>{/if}
      <ol>
        {#each progress as { stage, reach_time }, index (index)}
          <li class={toneOf(state)}>{label(stage)}<br /><span class="note">{timeOfDay(reach_time)}</span></li>
        {/each}
      </ol>
    {/snippet}
  </Loaded>
</td>

<style>
  ol { display: flex; gap: 3px; }
  li { flex: 1; padding: 0.2rem 0.6rem 0 0; border-top: 4px solid var(--edge); }
  .good { border-color: var(--good); }
  .warn { border-color: var(--gold); }
</style>
