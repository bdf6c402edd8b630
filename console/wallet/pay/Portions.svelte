<!-- How much of a bill to repay. `typed` is the amount, whichever way it is chosen. -->
<script lang="ts">
  import { decimal, money } from '../../src/text/money';
  import type { Money } from '../api/resources';
  import { word } from '../text/words';
  import Amount from '../ui/Amount.svelte';

  let { overdue, full, minimum, typed = $bindable() }: { overdue?: Money; full?: Money; minimum?: Money; typed: string } = $props();
  const all = $derived(Object.entries({ overdue, full, minimum }).flatMap(([portion, amount]) => (amount?.amount ? [{ portion, amount }] : [])));
  const portions = $derived(all.filter((each) => each === all.find(({ amount }) => amount.amount === each.amount.amount)));
</script>

<Amount bind:value={typed} />
{#if portions.length}
  <div class="pair">
    {#each portions as { portion, amount } (portion)}
      <button type="button" aria-pressed={typed === decimal(amount)} onclick={() => (typed = decimal(amount))}>{word(portion)}<small>{money(amount)}</small></button>
    {/each}
  </div>
{/if}

<style>
  button { display: block; padding: 0.5rem; border: 2px solid transparent; background: var(--card); }
  [aria-pressed='true'] { border-color: var(--jade); }
</style>
