<!-- The ways to name an account besides its title, and its state if that needs attention. -->
<script lang="ts">
  import { idOf } from '../../api/http';
  import type { Account, Payee } from '../../api/resources';
  import { aliases } from '../../state/aliases.svelte';
  import { accountTitle, handleText } from '../../text/labels';
  import Badge from '../../ui/Badge.svelte';

  let { account, payee }: { account: Account; payee?: Payee } = $props();
  const [id, alias] = $derived([idOf(account.name), aliases.of(account.name)]);
</script>

<p class="row">
  {#if account.state !== 'open'}<Badge value={account.state} />{/if}
  {#if account.freezes.length}<Badge value="frozen" />{/if}
  {#if payee?.handle && payee.display_name}<strong>{handleText(payee.handle)}</strong>{/if}
  {#if alias !== id && alias !== accountTitle(alias, payee)}<span class="muted">{alias}</span>{/if}
  <code class="muted">{id}</code>
</p>

<style>
  p { gap: 0.2rem 0.9rem; overflow-wrap: anywhere; }
  strong { font-weight: 600; }
</style>
