<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { splitLineId } from '../../api/lines';
  import type { CreditActivity } from '../../api/resources';
  import { write } from '../../api/write';
  import { amountOf } from '../../pay/facts';
  import { replace } from '../../state/route.svelte';
  import { statementOf } from '../../text/statement';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { REASON_BYTES } from './cases';

  let { id }: { id: string } = $props();
  const { line, part } = $derived(splitLineId(id));
  const purchase = query<CreditActivity>(() => `${line}/activities/${part}`);
  let reason = $state('');
  let typed = $state('');

  async function dispute(name: string) {
    await write(`${name}:dispute`, { reason: statementOf(reason, REASON_BYTES), amount: typed ? amountOf(typed) : undefined });
    replace(`/activity/${id}`);
  }
</script>

<Screen title={t('Dispute a purchase', '消费争议')} back="/activity/{id}">
  <Loaded query={purchase}>
    {#snippet children({ name, payee, date, amount })}
      <div class="list"><Row icon="shop" {payee} note={date} end={money(amount)} /></div>
      <Form verb={t('Submit the dispute', '提交争议')} run={() => dispute(name)}>
        <div class="card stack">
          <label>{t('What happened', '争议理由')}<textarea bind:value={reason} rows="3" required></textarea></label>
          <label>{t('Amount, if only a part', '争议金额（全额可不填）')}<input bind:value={typed} inputmode="decimal" /></label>
          <p class="note">
            {t('You can dispute a purchase once. Until the lender decides, the amount is not due and bears no interest. If the dispute is rejected, you owe it as before, and what was overdue is overdue again.', '每笔消费只能提出一次争议。处理期间该金额无需还款、不计利息；若被驳回，该金额恢复为应还，原已逾期的部分恢复逾期。')}
          </p>
        </div>
      </Form>
    {/snippet}
  </Loaded>
</Screen>
