<script lang="ts">
  import { t } from '../../state/preferences.svelte';
  import { SAMPLES_MAX, type Sample } from '../../state/traffic';
  import { count } from '../../text/labels';
  import Chart from '../../ui/Chart.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { samples }: { samples: Sample[] } = $props();

  const seriesOf = (name: 'rate' | 'median' | 'p99') => Array.from({ length: SAMPLES_MAX }, (_, index) => samples[samples.length - SAMPLES_MAX + index]?.[name]);
  const ticks = $derived([t('A minute ago', '一分钟前'), t('Now', '现在')]);
  const rate = $derived(t('Writes a second through this gateway', '本网关每秒写入'));
  const latency = $derived(t('Latency of a call, in ms', '调用延迟（毫秒）'));
</script>

<div class="columns">
  <Panel title={rate}><Chart title={rate} series={[seriesOf('rate')]} {ticks} format={count} height={130} /></Panel>
  <Panel title={latency}>
    {#snippet tools()}<span class="note median">{t('Median', '中位数')}</span><span class="note tail">p99</span>{/snippet}
    <Chart title={latency} series={[seriesOf('median'), seriesOf('p99')]} {ticks} format={count} height={130} />
  </Panel>
</div>

<style>
  span::before { content: ''; display: inline-block; width: 0.8rem; height: 2px; margin-right: 0.3rem; vertical-align: middle; }
  .median::before { background: var(--series); }
  .tail::before { background: var(--accent); }
</style>
