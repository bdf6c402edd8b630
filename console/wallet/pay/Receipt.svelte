<!-- What became of an accepted payment. If a bank or another shard has yet to answer, it follows that too. -->
<script lang="ts">
  import { t } from '../../src/state/preferences.svelte';
  import type { Posted } from '../api/resources';
  import Progress from '../ui/Progress.svelte';
  import Status from '../ui/Status.svelte';
  import { FAILURES, follow } from './follow';

  let { posted }: { posted: Posted } = $props();
  const followed = $derived(/^repayments\/|\/activities\//.test(posted.resource ?? '') ? (posted.resource ?? '') : '');
  const latest = follow(() => followed);
  const current = $derived(latest.data ?? posted.repayment ?? posted.credit_activity);
  const outcome = $derived(followed ? (current?.state ?? 'pending') : 'done');
</script>

{#if outcome === 'done'}
  <Status tone="good" title={t('Successful', '交易成功')} />
{:else if FAILURES.includes(outcome)}
  <Status tone="bad" title={t('Not completed', '未完成')} text={t('It was declined. Any money that was taken has been returned to you.', '交易被拒绝，如已扣款则已退回。')} />
{:else}
  <Status tone="busy" title={t('In progress', '处理中')} text={t('You can leave this page. Do not pay again.', '可以离开此页，请勿重复支付。')} />
{/if}
{#if latest.data?.progress}<Progress stages={latest.data.progress} />{/if}
