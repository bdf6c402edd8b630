<!-- Chooses the account that a page shows. -->
<script lang="ts">
  import { t } from '../state/preferences.svelte';
  import { go } from '../state/route.svelte';

  let { page, account, placeholder = 'acc_…' }: { page: string; account: string; placeholder?: string } = $props();
  let typed = $derived(account);

  function submit(event: SubmitEvent) {
    event.preventDefault();
    go(page, typed.trim());
  }
</script>

<form class="row" onsubmit={submit}>
  <input aria-label={t('Account', '账户')} list="accounts" {placeholder} autocomplete="off" autocapitalize="off" bind:value={typed} />
  <button>{t('Show', '查看')}</button>
</form>

<style>
  input { width: 12rem; }
</style>
