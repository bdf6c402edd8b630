<script lang="ts">
  import { groupName, moveLeader, nodeName } from '../../actions/cluster';
  import type { ClusterNode, Shard } from '../../api/resources';
  import { type Group, groupsOf } from '../../state/groups';
  import { t } from '../../state/preferences.svelte';
  import { count } from '../../text/labels';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';

  let { nodes, shards }: { nodes: ClusterNode[]; shards: Shard[] } = $props();

  const title = $derived(t('Groups', '分组'));
  const headings = $derived([t('Group', '分组'), t('Shards', '分片'), ...nodes.map((node) => nodeName(node.node_id)), t('#Term', '#任期'), t('#Committed', '#提交位置'), '']);

  const replicaOf = (group: Group, node: ClusterNode) => group.replicas.find((replica) => replica.node_id === node.node_id);
  const candidatesOf = (group: Group) =>
    nodes.filter((node) => node.is_up && !node.is_drained && node.node_id !== group.leader && replicaOf(group, node)?.is_voter);
</script>

<Panel {title}>
  <Table {title} {headings} rows={groupsOf(shards)}>
    {#snippet row(group)}
      {const candidates = $derived(candidatesOf(group).map((node) => node.node_id))}
      <th scope="row">{groupName(group)} {#if !group.leader}<Badge tone="bad" text={t('No leader', '无主')} />{/if}</th>
      <td>{#if !group.is_meta}{group.shard}{#if group.last > group.shard}-{group.last}{/if}{/if}</td>
      {#each nodes as node (node.node_id)}
        {const replica = $derived(replicaOf(group, node))}
        <td class="muted">
          {#if group.leader === node.node_id}
            <Badge tone="good" text={t('Leader', '主节点')} />
          {:else if replica}
            {#if !node.is_up}<Badge value="down" />{:else}{replica.is_voter ? t('Follower', '从节点') : t('Learner', '学习者')}{/if}
            {#if replica.lag !== undefined}<span class="note">· {t('lag', '落后')} {count(replica.lag)}</span>{/if}
          {/if}
        </td>
      {/each}
      <td class="number">{group.term}</td>
      <td class="number">{count(group.committed_index)}</td>
      <td class="number"><Act action={moveLeader(group, candidates)} disabled={!group.leader || !candidates.length} /></td>
    {/snippet}
  </Table>
</Panel>

<style>
  td.muted { width: 10rem; }
</style>
