<!-- Replaces a screen that would offer what a closed wallet cannot do. Its session lasts until its money is paid out. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { t } from '../../src/state/preferences.svelte';
  import { query } from '../../src/state/query.svelte';
  import type { Account } from '../api/resources';
  import { session } from '../state/session.svelte';
  import Screen from '../ui/Screen.svelte';
  import Status from '../ui/Status.svelte';

  let { children }: { children: Snippet } = $props();
  const account = query<Account>(() => session.account);
</script>

{#if account.data?.state === 'closed'}
  <Screen title={t('Wallet', '钱包')} back="/">
    <Status tone="warn" title={t('This wallet is closed.', '钱包已注销。')} text={t('It cannot pay or be paid, and its mandates take no money.', '已无法收付款，也不会再自动扣款。')} />
  </Screen>
{:else}
  {@render children()}
{/if}
