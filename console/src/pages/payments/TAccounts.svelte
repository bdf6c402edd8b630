<!-- Legs as T-accounts: each account's debits on the left, and its credits on the right. Only a posted leg credits its payee. -->
<script lang="ts">
  import type { Leg } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { money } from '../../text/money';
  import Badge from '../../ui/Badge.svelte';
  import Name from '../../ui/Name.svelte';

  let { legs }: { legs: Leg[] } = $props();
  const accounts = $derived([...new Set(legs.flatMap((leg) => [leg.debit_account, leg.credit_account]))]);
</script>

<div class="accounts">
  {#each accounts as account (account)}
    <table>
      <caption><Name name={account} /></caption>
      <thead><tr><th scope="col">{t('Debit', '借')}</th><th scope="col">{t('Credit', '贷')}</th></tr></thead>
      <tbody>
        {#each legs as { debit_account, credit_account, amount, state = 'posted' }, index (index)}
          {#if debit_account === account}
            <tr><td>{money(amount)}</td><td></td></tr>
            {#if state === 'returned'}<tr><td></td><td>{money(amount)}<br /><Badge value={state} /></td></tr>{/if}
          {:else if credit_account === account}
            <tr><td></td><td>{#if state === 'posted'}{money(amount)}{:else}<Badge value={state} />{/if}</td></tr>
          {/if}
        {/each}
      </tbody>
    </table>
  {:else}
    <p class="muted">{t('No money has moved.', '尚无资金变动。')}</p>
  {/each}
</div>

<style>
  .accounts { display: flex; flex-wrap: wrap; align-items: start; gap: 1.5rem 2.5rem; padding-bottom: 0.5rem; }
  table { flex: 0 1 15rem; width: 15rem; }
  caption { padding-bottom: 0.35rem; border-bottom: 2px solid var(--ink); font-weight: 600; }
  table tr { border: 0; }
  table :is(th, td) { width: 50%; padding: 0.25rem 0.7rem; font-variant-numeric: tabular-nums; }
  table :is(th, td):first-child { border-right: 2px solid var(--ink); text-align: right; }
  @media (max-width: 40rem) {
    table { flex-grow: 1; font-size: 0.8rem; }
    table :is(th, td) { padding-inline: 0.3rem; }
  }
</style>
