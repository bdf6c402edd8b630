<script lang="ts">
  import type { Transfer } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { money, sum } from '../../text/money';
  import Badge from '../../ui/Badge.svelte';

  let { transfer }: { transfer: Transfer } = $props();
  const paid = $derived(transfer.legs.filter((leg) => leg.state === 'posted').map((leg) => leg.amount));
</script>

<!-- The API calls a transfer returned if any leg is. -->
{#if transfer.state === 'returned' && paid[0]}
  {const total = $derived(money(sum(paid, paid[0].currency)))}
  <Badge tone="warn" text={t(`Partly returned, ${total} paid`, `部分退回，已付 ${total}`)} />
{:else}
  <Badge value={transfer.reversed_by ? 'reversed' : transfer.state} />
{/if}
