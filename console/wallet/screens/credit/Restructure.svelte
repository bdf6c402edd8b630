<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Caller, CreditLine } from '../../api/resources';
  import type { Fact } from '../../pay/confirmation';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { statementOf } from '../../text/statement';
  import Facts from '../../ui/Facts.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Status from '../../ui/Status.svelte';
  import { REASON_BYTES } from './cases';
  import { highestCost } from './restructuringCost';

  const PERIODS_MAX = 360;

  let { id }: { id: string } = $props();
  const line = query<CreditLine>(() => `${session.account}/credit-lines/${id}`);
  const caller = query<Caller>(() => 'caller');
  const bindsLender = $derived(caller.data?.has_credit_safeguards);
  const title = $derived(t('Ask for restructuring', '申请债务重组'));
  let periods = $state(12);
  let reason = $state('');

  function termsOf(current: CreditLine): Fact[] {
    if (!Number.isInteger(periods) || periods < 1 || periods > PERIODS_MAX) return [];
    const [months, principal] = [t(`${periods} months`, `${periods} 期`), money(current.principal)];
    if (!bindsLender) return [[t('You propose', '期望期数'), months, t('The lender sets the terms', '最终方案由授信方确定')]];
    return [
      [t('Plan', '分期'), months],
      [t('Costs at most', '总费用上限'), money(highestCost(current, periods)), t(`On today’s principal of ${principal}`, `按当前本金 ${principal} 计算`)],
    ];
  }

  function ask(current: CreditLine) {
    sheet.open({
      title,
      facts: [[t('Owed', '待还'), money(current.owed)], ...termsOf(current)],
      path: `${current.name}:request-restructuring`, body: { periods, reason: statementOf(reason, REASON_BYTES) }, password: 'field',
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
            <label>{t('Months that you propose', '期望期数')}<input type="number" bind:value={periods} min="1" max={PERIODS_MAX} required /></label>
            <Loaded query={caller}><Facts facts={termsOf(current)} /></Loaded>
            <label>{t('Your reason', '申请理由')}<textarea bind:value={reason} rows="3" required></textarea></label>
          </div>
          <p class="warning">
            {bindsLender
              ? t('By asking, you agree to these terms. You are not asked again.', '提交申请即表示同意上述方案，不再另行确认。')
              : t('The lender sets the length and the cost, and does not ask you again.', '期数和费用由授信方确定，不再另行征求你的同意。')}
            {t('Unpaid charges join your next bill. Restructuring freezes your credit, and goes on your credit record.', '未还息费计入下期账单。重组后额度将被冻结，并记入信用记录。')}
          </p>
        </Form>
      {/if}
    {/snippet}
  </Loaded>
</Screen>
