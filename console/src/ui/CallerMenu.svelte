<script lang="ts">
  import type { Caller } from '../api/resources';
  import { t } from '../state/preferences.svelte';
  import { go, route } from '../state/route.svelte';
  import { session } from '../state/session.svelte';
  import { label } from '../text/labels';
  import { zone } from '../text/time';

  let { caller }: { caller: Caller } = $props();
  let tenant = $derived(caller.tenant);

  function submit(event: SubmitEvent) {
    event.preventDefault();
    go(route.page);
    void session.actFor(tenant);
  }
</script>

{#if session.isOperator}
  <form class="filters" onsubmit={submit}>
    <label>{t('Acting for tenant', '当前租户')}<input type="number" min="0" max="4294967295" required bind:value={tenant} /></label>
    <button>{t('Switch', '切换')}</button>
  </form>
{:else}
  <p>{t('Tenant', '租户')} {caller.tenant}</p>
{/if}
{#if caller.key_name}
  <p class="row apart">
    <span class="note">{caller.key_name} · {label(caller.scope)}</span>
    <button class="small" onclick={() => session.signOut()}>{t('Sign out', '退出')}</button>
  </p>
{/if}
<p class="note">{t(`Times are in ${zone()}.`, `时区为 ${zone()}。`)}</p>

<style>
  form label { flex-basis: 5rem; max-width: 9rem; }
  span { overflow-wrap: anywhere; }
</style>
