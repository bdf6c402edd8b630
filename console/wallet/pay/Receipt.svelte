<!-- What became of an accepted payment. If a bank or another shard has yet to answer, it follows that too. -->
<script lang="ts">
  import { t } from '../../src/state/preferences.svelte';
  import { Query } from '../../src/state/query.svelte';
  import type { Posted } from '../api/resources';
  import Progress from '../ui/Progress.svelte';
  import Status from '../ui/Status.svelte';
  import { FAILURES, follow } from './follow';
  import { whereabouts } from './whereabouts';

  let { posted }: { posted: Posted } = $props();
  const followed = $derived(/^repayments\/|\/activities\//.test(posted.resource ?? '') ? (posted.resource ?? '') : '');
  const latest = follow(() => followed);
  const current = $derived(latest.data ?? posted.repayment ?? posted.credit_activity);
  const outcome = $derived(followed ? (current?.state ?? 'pending') : 'done');
  const failure = new Query(() => (FAILURES.includes(outcome) ? followed : ''), () => whereabouts(current));
</script>

{#if outcome === 'done'}
  <Status tone="good" title={t('Successful', '交易成功')} />
{:else if FAILURES.includes(outcome)}
  <Status tone="bad" title={t('Not completed', '未完成')} text={failure.data} />
{:else if outcome === 'unpaid'}
  <Status tone="warn" title={t('Not paid yet', '尚未付款')} />
{:else if latest.data?.manual_time}
  <Status tone="warn" title={t('The bank has not answered', '银行尚未答复')} text={t('It is under review. Do not pay again.', '已转人工核查，请勿重复支付。')} />
{:else}
  <Status tone="busy" title={t('In progress', '处理中')} text={t('You can leave this page. Do not pay again.', '可以离开此页，请勿重复支付。')} />
{/if}
{#if latest.data?.progress}<Progress stages={latest.data.progress} kind={latest.data.kind} />{/if}
