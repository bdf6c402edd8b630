<script lang="ts">
  import type { Repayment } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { label, toneOf } from '../../text/labels';
  import { money } from '../../text/money';
  import { time, timeOfDay } from '../../text/time';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { account }: { account: string } = $props();
  const title = $derived(t('Repayment progress', '还款进度'));
</script>

<Panel {title}>
  <Paged {title} path="{account}/repayments" size={5} everyMs={1500} headings={[t('Amount', '金额'), t('Progress', '进度')]}>
    {#snippet row({ amount, kind, progress }: Repayment)}
      <th scope="row">{money(amount)}<br /><span class="note">{label(kind)}</span></th>
      <td>
        <ol>
          {#each progress as { stage, reach_time }, index (index)}
            <li class={toneOf(progress.at(-1)?.stage ?? '')}>{label(stage)}<br /><span class="note">{index ? timeOfDay(reach_time) : time(reach_time)}</span></li>
          {/each}
        </ol>
      </td>
    {/snippet}
  </Paged>
</Panel>

<style>
  ol { display: flex; gap: 3px; }
  li { flex: 1; padding: 0.2rem 0.6rem 0 0; border-top: 4px solid var(--edge); }
  .good { border-color: var(--good); }
  .warn { border-color: var(--gold); }
  .bad { border-color: var(--bad); }
</style>
