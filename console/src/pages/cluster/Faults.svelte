<script lang="ts">
  import { nodeName } from '../../actions/cluster';
  import { setCondition, startRush, startScaling, stopRush } from '../../actions/faults';
  import type { Faults } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { watchCluster } from '../../state/traffic';
  import { count } from '../../text/labels';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Stats from '../../ui/Stats.svelte';
  import Groups from './Groups.svelte';
  import Invariants from './Invariants.svelte';
  import TrafficCharts from './TrafficCharts.svelte';

  let { title }: { title: string } = $props();
  const cluster = watchCluster();
  const faults = query<Faults>(() => 'faults', 500);
  const scaling = $derived(faults.data?.scaling);
</script>

<Heading {title}>
  {#if scaling?.is_running}<Badge tone="warn" text={t('Scaling…', '扩缩容中…')} />{/if}
  {#if cluster.data}<Act action={startScaling(cluster.data.shards.length - 1)} disabled={scaling?.is_running} />{/if}
  {#if faults.data}<Act action={faults.data.rush?.is_running ? stopRush() : startRush()} look="primary" />{/if}
</Heading>
{#if scaling?.error}<p class="box" role="alert">{t('Scaling failed', '扩缩容失败')}: {scaling.error}</p>{/if}

<Loaded query={faults}>
  {#snippet children({ nodes, rush })}
    <Stats
      stats={[
        [t('Writes a second', '每秒写入'), count(cluster.data?.samples.at(-1)?.rate ?? 0)],
        [t('Acknowledged', '已确认'), count(rush?.posted ?? 0)],
        [t('Awaiting an outcome', '等待结果'), count(rush?.pending ?? 0)],
        [t('Rejected', '被拒绝'), count(rush?.rejected ?? 0)],
      ]}
    />
    <TrafficCharts samples={cluster.data?.samples ?? []} />
    <div class="tiles">
      {#each nodes as { node_id, condition } (node_id)}
        <section class="box row apart" aria-label={nodeName(node_id)}>
          <div class="row"><h2>{nodeName(node_id)}</h2><Badge value={condition} /></div>
          <div class="row">
            {#if condition === 'running'}
              <Act action={setCondition(node_id, 'stopped')} text={t('Stop', '停止')} />
              <Act action={setCondition(node_id, 'cut_off')} text={t('Cut off', '断网')} />
            {:else}
              <Act action={setCondition(node_id, 'running')} text={t('Restore', '恢复')} />
            {/if}
          </div>
        </section>
      {/each}
    </div>
    <Invariants {rush} />
    {#if cluster.data}<Groups nodes={cluster.data.nodes} shards={cluster.data.shards} />{/if}
  {/snippet}
</Loaded>
