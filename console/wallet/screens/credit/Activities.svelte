<script lang="ts">
  import { money } from '../../../src/text/money';
  import type { CreditActivity } from '../../api/resources';
  import { word } from '../../text/words';
  import Row from '../../ui/Row.svelte';

  let { activities }: { activities: CreditActivity[] } = $props();
  const LOWERS_DEBT = ['repayment', 'refund', 'cancellation', 'correction'];
</script>

<div class="list">
  {#each activities as { name, kind, state, date, amount, payee } (name)}
    {const isCredit = $derived(LOWERS_DEBT.includes(kind))}
    <Row
      title={word(kind)} payee={kind === 'purchase' ? payee : undefined} note={state === 'done' ? date : `${date} · ${word(state)}`}
      end="{isCredit ? '−' : ''}{money(amount)}" isIncome={isCredit}
    />
  {/each}
</div>
