<script lang="ts">
  import { appeal, complain, decide } from '../../actions/score';
  import type { Incident } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { label } from '../../text/labels';
  import { money } from '../../text/money';
  import { time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';

  let { account, incidents }: { account: string; incidents: Incident[] } = $props();
  const title = $derived(t('Incidents and appeals', '负面记录与申诉'));
</script>

<Panel {title}>
  {#snippet tools()}<Act action={complain(account)} />{/snippet}
  <Table {title} rows={incidents} headings={[t('Time', '时间'), t('Kind', '类型'), t('Appeal', '申诉状态'), t('Statement', '申诉理由'), '']}>
    {#snippet row(incident)}
      {const state = $derived(incident.appeal?.state)}
      <td class="muted">{time(incident.time)}</td>
      <td>{label(incident.kind)} {incident.amount ? money(incident.amount) : ''}</td>
      <td>{#if state}<Badge value={state} />{/if}</td>
      <td class="prose">{incident.appeal?.statement}</td>
      <td class="number">
        {#if !state || state === 'rejected'}
          <Act action={appeal(account, incident)} />
        {:else if state === 'submitted' || state === 'reviewing'}
          <Act action={decide(account, incident)} isDecision />
        {/if}
      </td>
    {/snippet}
  </Table>
</Panel>
