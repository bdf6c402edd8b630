<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditActivity } from '../../api/resources';
  import { word } from '../../text/words';
  import Row from '../../ui/Row.svelte';

  let { activities }: { activities: CreditActivity[] } = $props();
  const LOWERS_DEBT = ['repayment', 'refund', 'cancellation', 'correction'];
</script>

<div class="list">
  {#each activities as { name, kind, state, date, amount, payee, receipt } (name)}
    {const isCredit = $derived(LOWERS_DEBT.includes(kind))}
    {const excess = $derived(kind === 'repayment' ? (receipt?.excess.amount ?? 0n) : 0n)}
    {const isAutopay = $derived(kind === 'repayment' && idOf(name).startsWith('autopay-'))}
    <Row
      title={isAutopay ? t('Repayment by autopay', '自动还款') : word(kind === 'repayment' ? 'credit_repayment' : kind)}
      payee={kind === 'purchase' ? payee : undefined} note={state === 'done' ? date : `${date} · ${word(state)}`}
      end="{isCredit ? '−' : ''}{money({ ...amount, amount: amount.amount - excess })}" isIncome={isCredit}
    />
  {/each}
</div>
