<script lang="ts">
  import { reportFraud, withdrawReport } from '../../actions/risk';
  import { withQuery } from '../../api/http';
  import type { FraudReport } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { money } from '../../text/money';
  import { date, time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Name from '../../ui/Name.svelte';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { state, title }: { state: FraudReport['state']; title: string } = $props();
  const headings = $derived([t('Time', '时间'), t('Payment', '交易'), t('Payer', '付款方'), t('Payee', '收款方'), t('#Amount', '#金额'), t('Expires', '失效日期'), '']);
</script>

<Panel {title}>
  <Paged {title} path={withQuery('fraud-reports', { state })} size={10} {headings}>
    {#snippet row(report: FraudReport)}
      <td class="muted">{time(report.create_time)}</td>
      <td><Name name={report.transfer} /></td>
      <td><Name name={report.payer_account} /></td>
      <td><Name name={report.payee_account} /></td>
      <td class="number">{money(report.amount)}</td>
      <td class="muted">{date(report.expire_time)}</td>
      <td class="number">
        {#if state === 'requested'}<Act action={reportFraud(report.transfer, report.payer_account, report.payee_account)} text={t('Report', '举报')} />{/if}
        <Act action={withdrawReport(report)} text={state === 'requested' ? t('Dismiss', '驳回') : t('Withdraw', '撤回')} />
      </td>
    {/snippet}
  </Paged>
</Panel>
