<!-- Who waits at this gateway, and what it sheds. -->
<script lang="ts">
  import { t } from '../../state/preferences.svelte';
  import type { PrioritySample } from '../../state/traffic';
  import { count } from '../../text/labels';
  import Badge from '../../ui/Badge.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';

  let { priorities }: { priorities: PrioritySample[] } = $props();

  const title = $derived(t('Priorities', '优先级'));
  const names: Record<string, string> = $derived({
    finishing: t('Money under way, and controls', '在途资金与管控'),
    merchant: t('Merchants and repayments', '商户支付与还款'),
    payment: t('Other payments and claims', '其他支付与领红包'),
    bulk: t('Envelopes sent, and batches', '发红包与批量'),
    view: t('Views and late claims', '查看与迟到的领取'),
  });
  const headings = $derived([t('Priority', '优先级'), `#${t('Calls a second', '每秒调用')}`, `#${t('Mean, ms', '平均（毫秒）')}`, `#${t('Shed a second', '每秒拒绝')}`]);
</script>

<Panel {title}>
  <Table {title} {headings} rows={priorities}>
    {#snippet row({ priority, calls, mean, shed })}
      <td>{names[priority] ?? priority}</td>
      <td class="number">{count(calls)}</td>
      <td class="number">{mean === undefined ? '–' : count(mean)}</td>
      <td class="number">{#if shed > 0}<Badge tone="warn" text={count(shed)} />{:else}0{/if}</td>
    {/snippet}
  </Table>
</Panel>
