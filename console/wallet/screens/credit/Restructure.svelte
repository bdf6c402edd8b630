<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditLine } from '../../api/resources';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { statementOf } from '../../text/statement';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Status from '../../ui/Status.svelte';
  import { REASON_BYTES } from './cases';

  let { id }: { id: string } = $props();
  const line = query<CreditLine>(() => `${session.account}/credit-lines/${id}`);
  const title = $derived(t('Ask for restructuring', '申请债务重组'));
  let periods = $state(12);
  let reason = $state('');

  function ask({ name, owed }: CreditLine) {
    sheet.open({
      title,
      facts: [[t('Owed', '待还'), money(owed)], [t('You propose', '期望期数'), t(`${periods} months`, `${periods} 期`), t('The lender sets the terms', '最终方案由授信方确定')]],
      path: `${name}:request-restructuring`, body: { periods, reason: statementOf(reason, REASON_BYTES) }, password: 'field',
    });
  }
</script>

<Screen {title} back="/line/{id}">
  <Loaded query={line}>
    {#snippet children(current)}
      {const deadline = $derived(current.restructuring_request?.decide_date)}
      {#if deadline}
        <div class="card" role="status">
          <Status tone="wait" title={t('Waiting for the lender', '等待授信方答复')} text={t(`An answer is due by ${deadline}. Your bills stay due meanwhile.`, `授信方应在 ${deadline} 前答复，其间账单仍须按期偿还。`)} />
        </div>
      {:else}
        <Form verb={t('Send the request', '提交申请')} run={() => ask(current)}>
          <div class="card stack">
            <p>{t('The lender can put your debt into one new plan.', '授信方可将你的欠款合并为一笔新的分期。')}</p>
            <label>{t('Months that you propose', '期望期数')}<input type="number" bind:value={periods} min="1" max="360" required /></label>
            <label>{t('Your reason', '申请理由')}<textarea bind:value={reason} rows="3" required></textarea></label>
          </div>
          <p class="warning">
            {t('The lender sets the length and the cost, and does not ask you again. Restructuring freezes your credit, and goes on your credit record.', '期数和费用由授信方确定，不再另行征求你的同意。重组后额度将被冻结，并记入信用记录。')}
          </p>
        </Form>
      {/if}
    {/snippet}
  </Loaded>
</Screen>
