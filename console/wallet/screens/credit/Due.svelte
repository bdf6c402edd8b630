<!-- What a line asks for now. A bill's `unpaid` includes the arrears, which must not appear under its later due date. -->
<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditLine } from '../../api/resources';
  import Row from '../../ui/Row.svelte';

  let { line }: { line: CreditLine } = $props();
  const product = $derived(idOf(line.name));
  const oldest = $derived(line.open_bills.find(({ state }) => state === 'overdue'));
  const current = $derived(line.open_bills.findLast(({ state, unpaid }) => state === 'billed' && unpaid.amount > line.past_due.amount));
  const due = (day: string) => (day < line.date ? t(`Was due on ${day}`, `已于 ${day} 到期`) : t(`Due on ${day}`, `还款日 ${day}`));
</script>

{#if line.past_due.amount || current}
  <div class="list">
    {#if line.past_due.amount}
      <Row title={t('Repay now', '立即还款')} note={oldest && due(oldest.due_date)} end={money(line.past_due)} href="/repay-line/{product}" />
    {/if}
    {#if current}
      <Row
        title={t('Bill to pay', '待还账单')} note={due(current.due_date)} href="/credit-bill/{product}.{current.number}"
        end={money({ ...current.unpaid, amount: current.unpaid.amount - line.past_due.amount })}
      />
    {/if}
  </div>
{/if}
