import { post } from '../api/http';
import type { Condition } from '../api/resources';
import { t } from '../state/preferences.svelte';
import { action, quote } from './action.svelte';

/** The CLI has no commands for the demo's faults. */
const curl = (path: string, body: object) =>
  `curl -fsS ${location.origin}/v1/${path} -H 'Content-Type: application/json' -d ${quote(JSON.stringify(body))}`;

const rush = (values: Record<'rate' | 'seconds', string>) => ({
  requests_per_second: Number(values.rate),
  duration_ms: Number(values.seconds) * 1000,
});

export const startRush = () =>
  action({
    title: t('Start the rush', '开始除夕高峰'),
    hint: t('24 new wallets send each other transfers and red envelopes.', '24 个新钱包互相转账、发红包。'),
    isPrivileged: false,
    fields: {
      rate: { label: t('Requests a second', '每秒请求数'), kind: 'number', value: '2000' },
      seconds: { label: t('Seconds', '持续秒数'), kind: 'number', value: '120' },
    },
    command: (values) => curl('faults:start-rush', rush(values)),
    run: (values) => post('faults:start-rush', rush(values)),
  });

export const stopRush = () =>
  action({
    title: t('End the rush', '结束高峰'),
    hint: t('Open requests get their outcomes, and the invariants are checked once more.', '等待未决请求得到结果后，再检查一次不变量。'),
    isPrivileged: false,
    fields: {},
    command: () => curl('faults:stop-rush', {}),
    run: () => post('faults:stop-rush', {}),
  });

export const startScaling = (shards: number) =>
  action({
    title: t('Scale', '扩缩容'),
    hint: t('Groups split or merge while payments go on, as with paycore cluster scale.', '在支付不中断的情况下拆分或合并分组，与 paycore cluster scale 相同。'),
    isPrivileged: false,
    fields: {
      groups: { label: t('Number of groups', '分组数'), choices: Array.from({ length: shards }, (_, index) => [`${shards - index}`, `${shards - index}`]) },
    },
    command: ({ groups }) => curl('faults:start-scaling', { groups: Number(groups) }),
    run: ({ groups }) => post('faults:start-scaling', { groups: Number(groups) }),
  });

export function setCondition(node_id: number, condition: Condition) {
  const texts: Record<Condition, [string, string]> = {
    stopped: [
      t(`Stop node ${node_id}`, `停止节点 ${node_id}`),
      t('It shuts down without handing over. Its groups elect new leaders.', '节点不做交接直接关闭，其分组将重新选主。'),
    ],
    cut_off: [
      t(`Cut off node ${node_id}`, `断开节点 ${node_id}`),
      t('It keeps running, but nothing gets in or out.', '节点继续运行，但网络双向不通。'),
    ],
    running: [t(`Restore node ${node_id}`, `恢复节点 ${node_id}`), t('It rejoins and catches up.', '节点重新加入并追平日志。')],
  };
  const [title, hint] = texts[condition];
  return action({
    title,
    hint,
    isPrivileged: false,
    fields: {},
    command: () => curl('faults:set-node', { node_id, condition }),
    run: () => post('faults:set-node', { node_id, condition }),
  });
}
