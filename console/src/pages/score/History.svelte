<script lang="ts">
  import type { Page, ScoreChange } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { label, scoreReason } from '../../text/labels';
  import { date, time } from '../../text/time';
  import Chart from '../../ui/Chart.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';

  const POINTS_MAX = 60;

  let { account }: { account: string } = $props();
  const history = query<Page<ScoreChange>>(() => `${account}/score/history?limit=${POINTS_MAX}`);
  const table = query<{ applied_content: string }>(() => 'tables/score');
  const bounds = $derived<{ yellow_below: number; red_below: number } | undefined>(table.data && JSON.parse(table.data.applied_content));

  /** Whole hundreds around the scores and the zones' bounds. */
  function rangeOf(scores: number[]): [number, number] {
    const all = [...scores, ...(bounds ? [bounds.red_below, bounds.yellow_below] : [])];
    return [Math.max(0, Math.floor((Math.min(...all) - 30) / 100) * 100), Math.min(1000, Math.ceil((Math.max(...all) + 30) / 100) * 100)];
  }
</script>

<Panel title={t('History', '分数变化')}>
  <Loaded query={history}>
    {#snippet children({ data })}
      {const changes = $derived(data.toReversed())}
      {const scores = $derived(changes.map((change) => change.score))}
      <Chart
        title={t('The score after each change', '每次变化后的分数')}
        shape="dots"
        height={190}
        series={[scores]}
        captions={changes.map((change) => `${time(change.time)}: ${change.score}, ${scoreReason(change)}`)}
        ticks={[changes[0], changes.at(-1)].map((change) => (change ? date(change.time) : ''))}
        range={rangeOf(scores)}
        zones={bounds && [
          { below: 1000, tone: 'good', text: label('green') },
          { below: bounds.yellow_below, tone: 'warn', text: label('yellow') },
          { below: bounds.red_below, tone: 'bad', text: label('red') },
        ]}
        format={String}
      />
    {/snippet}
  </Loaded>
  <Paged title={t('Reasons', '变化原因')} path="{account}/score/history" size={4} headings={[t('Time', '时间'), t('Reason', '原因'), t('#Change', '#变化'), t('#Score', '#分数')]}>
    {#snippet row(change: ScoreChange)}
      {const by = $derived(change.reason === 'opened' ? 0 : change.score - change.previous_score)}
      <td class="muted">{time(change.time)}</td>
      <td>{scoreReason(change)}</td>
      <td class={['number', { gain: by > 0 }]}>{by > 0 ? `+${by}` : by < 0 ? `−${-by}` : ''}</td>
      <td class="number">{change.score}</td>
    {/snippet}
  </Paged>
</Panel>
