import { post } from '../api/http';
import type { Audit, ClusterNode } from '../api/resources';
import type { Group } from '../state/groups';
import { t } from '../state/preferences.svelte';
import { action, commandLine } from './action.svelte';

export const groupName = (group: Group) => (group.is_meta ? t('Meta group', '元数据组') : t(`Group ${group.shard}`, `分组 ${group.shard}`));

export const nodeName = (id: number) => t(`Node ${id}`, `节点 ${id}`);

export const moveLeader = (group: Group, candidates: number[]) =>
  action({
    title: t('Move leadership', '迁移主节点'),
    hint: t(`${groupName(group)} pauses for a moment. Its requests are retried.`, `${groupName(group)} 会短暂停顿，请求将自动重试。`),
    isPrivileged: true,
    fields: { node: { label: t('New leader', '新的主节点'), choices: candidates.map((id) => [String(id), nodeName(id)]) } },
    command: ({ node }) => commandLine('cluster transfer-leader', [group.shard, node], { yes: true }),
    run: ({ node }) => post('cluster:transfer-leader', { shard: group.shard, node_id: Number(node) }),
  });

export function setDrained({ node_id, is_drained }: ClusterNode) {
  const verb = is_drained ? 'undrain' : 'drain';
  return action({
    title: is_drained ? t(`Undrain node ${node_id}`, `恢复节点 ${node_id}`) : t(`Drain node ${node_id}`, `排空节点 ${node_id}`),
    hint: is_drained
      ? t('The node may lead again.', '该节点可以再次担任主节点。')
      : t('Its leaders move to other nodes. It keeps its replicas, and stays drained across restarts.', '其主节点角色将迁往其他节点。副本保留，重启后仍保持排空。'),
    isPrivileged: true,
    fields: {},
    command: () => commandLine(`cluster ${verb}`, [node_id], { yes: true }),
    run: () => post(`cluster:${verb}`, { node_id }),
  });
}

export const runAudit = () => post<Audit>('audit:run', {});
