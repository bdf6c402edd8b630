<!-- The whole ids that customer support can search for. A tap selects one. -->
<script lang="ts">
  import { idOf } from '../../src/api/http';
  import { t } from '../../src/state/preferences.svelte';

  let { of, title, other }: { of: string; title?: string; other?: string } = $props();
</script>

<div class="card stack">
  <p><small>{title ?? t('Reference', '交易单号')}</small><code>{idOf(of)}</code></p>
  {#if other}<p><small>{other.startsWith('accounts/') ? t('Their account', '对方账号') : t('Order', '订单号')}</small><code>{idOf(other)}</code></p>{/if}
</div>

<style>
  code { font-size: 0.8125rem; user-select: all; }
</style>
