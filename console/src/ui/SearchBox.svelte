<script lang="ts">
  import { t } from '../state/preferences.svelte';
  import { route, searchHref } from '../state/route.svelte';

  let typed = $derived(route.parameters['q'] ?? '');
  const title = $derived(t('Phone, handle or id', '手机号、ID 或订单号'));

  function submit(event: SubmitEvent) {
    event.preventDefault();
    location.hash = searchHref(typed.trim());
  }
</script>

<form role="search" aria-label={t('Everything', '全局搜索')} onsubmit={submit}>
  <input type="search" aria-label={title} placeholder={title} required maxlength="256" autocomplete="off" autocapitalize="off" bind:value={typed} />
  <button aria-label={t('Find', '查找')}>
    <svg viewBox="0 0 24 24" aria-hidden="true"><path d="M16 16l5 5M18 11a7 7 0 1 1-14 0 7 7 0 0 1 14 0" /></svg>
  </button>
</form>

<style>
  form { position: relative; }
  input { padding-right: 2.2rem; }
  button { position: absolute; inset: 1px 1px 1px auto; display: grid; place-content: center; width: 2.1rem; min-height: 0; padding: 0; border: 0; }
  svg { width: 1.1rem; fill: none; stroke: currentColor; stroke-width: 1.9; stroke-linecap: round; }
</style>
