<!-- The name of a payee, a card or a credit product. `otherwise` stands in if there is none, and `after` follows if there is. -->
<script lang="ts">
  import { displayName } from '../api/payees';
  import { productName } from '../text/words';

  let { of, otherwise = '', after = '' }: { of: string; otherwise?: string; after?: string } = $props();
  const name = $derived(of);
</script>

{#await name.includes('/credit-lines/') ? productName(name) : displayName(name)}
  <span aria-busy="true">…</span>{after}
{:then text}
  <bdi>{text || otherwise}</bdi>{text && after}
{/await}
