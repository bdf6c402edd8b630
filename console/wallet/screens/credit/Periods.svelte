<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { money } from '../../../src/text/money';
  import type { Period } from '../../api/resources';
  import Row from '../../ui/Row.svelte';

  let { periods }: { periods: Period[] } = $props();
</script>

<div class="list">
  {#each periods as { number, due_date, principal, payment } (number)}
    {const cost = $derived(money({ ...payment, amount: payment.amount - principal.amount }))}
    <Row title={due_date} note={t(`${money(principal)} + ${cost} cost`, `本金 ${money(principal)} + 息费 ${cost}`)} end={money(payment)} />
  {/each}
</div>
