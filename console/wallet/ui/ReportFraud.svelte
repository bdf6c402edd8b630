<!-- Lets a payer ask the tenant to report a payment as fraud, and shows how far that has come. -->
<script lang="ts">
  import { withQuery } from '../../src/api/http';
  import type { FraudReport, Page } from '../../src/api/resources';
  import { t } from '../../src/state/preferences.svelte';
  import { query } from '../../src/state/query.svelte';
  import { write } from '../api/write';
  import { session } from '../state/session.svelte';
  import Form from './Form.svelte';
  import Message from './Message.svelte';

  /** `payee` is an account or an order. */
  let { transfer, payee }: { transfer: string; payee: string } = $props();
  const payee_account = $derived(payee.startsWith('accounts/') ? payee : undefined);
  const reports = query<Page<FraudReport>>(() => withQuery('fraud-reports', { payer_account: session.account, payee_account, limit: 1000 }));
  const report = $derived(reports.data?.data.find((one) => one.transfer === transfer));
  let isOpen = $state(false);
</script>

{#if report}
  <div class="card stack" role="status">
    <h2>{report.state === 'reported' ? t('Your report was accepted', '举报已受理') : t('Your report is waiting for review', '举报已提交，等待审核')}</h2>
    <p class="note"><Message text={t('To get your money back, contact customer support and the police.', '如需追回资金，请联系客服并报警。')} /></p>
  </div>
{:else if reports.data && isOpen}
  <div class="card">
    <Form verb={t('Send the report', '提交举报')} look="danger" run={() => write(`${session.account}/fraud-reports:request`, { transfer, payee_account })}>
      <h2>{t('Report as fraud', '举报诈骗')}</h2>
      <p class="note">
        {t('Report it if you were tricked into paying, or did not make this payment. Our staff will review it, so that others can be warned. A report does not bring the money back.', '如果你被骗付款，或这笔交易不是你本人操作，请举报。工作人员审核后可提醒其他用户。举报不会自动退回款项。')}
      </p>
    </Form>
  </div>
{:else if reports.data}
  <button onclick={() => (isOpen = true)}>{t('Report as fraud', '举报诈骗')}</button>
{/if}

<style>
  h2 { font-size: 1rem; }
</style>
