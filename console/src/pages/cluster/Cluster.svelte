<script lang="ts">
  import { nodeName, runAudit, setDrained } from '../../actions/cluster';
  import { groupsOf } from '../../state/groups';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { watchCluster } from '../../state/traffic';
  import { count } from '../../text/labels';
  import { timeOfDay } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Stats from '../../ui/Stats.svelte';
  import Groups from './Groups.svelte';
  import Priorities from './Priorities.svelte';
  import TrafficCharts from './TrafficCharts.svelte';

  const AUDIT_EVERY_MS = 60_000;

  let { title }: { title: string } = $props();
  const cluster = watchCluster();
  const audit = new Query(() => 'audit', runAudit, AUDIT_EVERY_MS);

  const milliseconds = (value?: number) => (value === undefined ? '–' : `≤ ${value} ms`);
</script>

<Heading {title}>
  {#if audit.problem}
    <Badge tone="warn" text="{t('Audit failed', '审计未完成')}: {audit.problem.code}" />
  {:else if audit.data?.discrepancies.length}
    <Badge tone="bad" text={t('The books do not balance', '账目不平')} />
  {:else if audit.data}
    <span class="note">{t('Audited at', '审计于')} {timeOfDay(audit.loadedAt)}</span>
    <Badge tone="good" text={t('✓ The books balance', '✓ 账目平衡')} />
  {/if}
</Heading>
{#each audit.data?.discrepancies ?? [] as { detail }, index (index)}<p class="box" role="alert">{detail}</p>{/each}

<Loaded query={cluster}>
  {#snippet children({ nodes, shards, samples })}
    {const latest = $derived(samples.at(-1))}
    {const groups = $derived(groupsOf(shards))}
    <Stats
      stats={[
        [t('Writes a second', '每秒写入'), latest ? count(latest.rate) : '–'],
        [t('Median latency', '延迟中位数'), milliseconds(latest?.median)],
        [t('99th percentile', 'P99 延迟'), milliseconds(latest?.p99)],
        [t('Nodes up', '在线节点'), `${nodes.filter((node) => node.is_up).length} / ${nodes.length}`],
        [t('Groups with a leader', '有主的分组'), `${groups.filter((group) => group.leader).length} / ${groups.length}`],
      ]}
    />
    <TrafficCharts {samples} />
    <Priorities priorities={samples.at(-1)?.priorities ?? []} />
    <div class="tiles">
      {#each nodes as node (node.node_id)}
        {const leads = $derived(groups.filter((group) => group.leader === node.node_id).length)}
        <section class="box stack tight" aria-label={nodeName(node.node_id)}>
          <div class="row apart">
            <div class="row"><h2>{nodeName(node.node_id)}</h2><Badge value={node.is_drained ? 'drained' : node.is_up ? 'up' : 'down'} /></div>
            <Act action={setDrained(node)} text={node.is_drained ? t('Undrain', '恢复') : t('Drain', '排空')} disabled={!node.is_up} />
          </div>
          <p class="note">
            {node.address}
            {#if node.is_up}
              · v{node.release}<br />{t(`Leads ${leads} of ${groups.length}`, `主导 ${leads} / ${groups.length} 个分组`)}
              · {count(node.free_bytes / 2 ** 30)} GiB {t('free', '可用')}
            {/if}
          </p>
          {#if node.clock_alarm}<p role="alert">{node.clock_alarm}</p>{/if}
        </section>
      {/each}
    </div>
    <Groups {nodes} {shards} />
  {/snippet}
</Loaded>
