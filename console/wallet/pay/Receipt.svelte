<!-- What became of an accepted payment. If a bank or another shard has yet to answer, it follows that too. -->
<script lang="ts">
  import { t } from '../../src/state/preferences.svelte';
  import type { Posted, Repayment } from '../api/resources';
  import Progress from '../ui/Progress.svelte';
  import Status from '../ui/Status.svelte';
  import { FAILURES, follow } from './follow';

  let { posted }: { posted: Posted } = $props();
  const followed = $derived(/^repayments\/|\/activities\//.test(posted.resource ?? '') ? (posted.resource ?? '') : '');
  const latest = follow(() => followed);
  const current = $derived(latest.data ?? posted.repayment ?? posted.credit_activity);
  const outcome = $derived(followed ? (current?.state ?? 'pending') : 'done');

  function whereabouts({ kind, progress }: Partial<Repayment> = {}): string {
    // A credit activity has no stages.
    if (!progress) return t('It was declined or returned by the bank.', '交易被银行拒绝或退回。');
    if (progress.some(({ stage }) => stage === 'not_funded')) return t('The bank declined it. Nothing was taken from your card.', '银行扣款失败，未从银行卡扣款。');
    if (kind === 'payment') {
      return t('The payee was not paid. The money from your card is now in your balance, or back on the card if your wallet was frozen meanwhile.', '未能付给收款方，银行卡扣款已转入余额；若其间钱包被冻结，则退回银行卡。');
    }
    return t('It was declined. The money is in your balance.', '交易被拒绝，款项已退回余额。');
  }
</script>

{#if outcome === 'done'}
  <Status tone="good" title={t('Successful', '交易成功')} />
{:else if FAILURES.includes(outcome)}
  <Status tone="bad" title={t('Not completed', '未完成')} text={whereabouts(current)} />
{:else}
  <Status tone="busy" title={t('In progress', '处理中')} text={t('You can leave this page. Do not pay again.', '可以离开此页，请勿重复支付。')} />
{/if}
{#if latest.data?.progress}<Progress stages={latest.data.progress} />{/if}
