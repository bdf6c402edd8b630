<script lang="ts">
  import { moveLeader, nodeName, shardName } from '../../actions/cluster';
  import type { ClusterNode, Shard } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { count } from '../../text/labels';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';

  let { nodes, shards }: { nodes: ClusterNode[]; shards: Shard[] } = $props();

  const title = $derived(t('Shards', '分片'));
  const headings = $derived([t('Group', '分组'), ...nodes.map((node) => nodeName(node.node_id)), t('#Term', '#任期'), t('#Committed', '#提交位置'), '']);

  const replicaOf = (shard: Shard, node: ClusterNode) => shard.replicas.find((replica) => replica.node_id === node.node_id);
  const candidatesOf = (shard: Shard) =>
    nodes.filter((node) => node.is_up && !node.is_drained && node.node_id !== shard.leader && replicaOf(shard, node)?.is_voter);
</script>

<Panel {title}>
  <Table {title} {headings} rows={shards}>
    {#snippet row(shard)}
      {const candidates = $derived(candidatesOf(shard).map((node) => node.node_id))}
      <th scope="row">{shardName(shard)} {#if !shard.leader}<Badge tone="bad" text={t('No leader', '无主')} />{/if}</th>
      {#each nodes as node (node.node_id)}
        {const replica = $derived(replicaOf(shard, node))}
        <td class="muted">
          {#if shard.leader === node.node_id}
            <Badge tone="good" text={t('Leader', '主节点')} />
          {:else if replica}
            {#if !node.is_up}<Badge value="down" />{:else}{replica.is_voter ? t('Follower', '从节点') : t('Learner', '学习者')}{/if}
            {#if replica.lag !== undefined}<span class="note">· {t('lag', '落后')} {count(replica.lag)}</span>{/if}
          {/if}
        </td>
      {/each}
      <td class="number">{shard.term}</td>
      <td class="number">{count(shard.committed_index)}</td>
      <td class="number"><Act action={moveLeader(shard, candidates)} disabled={!shard.leader || !candidates.length} /></td>
    {/snippet}
  </Table>
</Panel>

<style>
  td.muted { width: 10rem; }
</style>
