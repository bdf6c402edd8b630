<script lang="ts">
  import { t } from '../../src/state/preferences.svelte';
  import { session } from '../state/session.svelte';

  let { value = $bindable(), title = t('Amount', '金额'), note }: { value: string; title?: string; note?: string } = $props();
</script>

<label class="card">
  {title}
  <span>
    <b aria-hidden="true">{session.currency === 'CNY' ? '¥' : session.currency}</b>
    <input bind:value inputmode="decimal" autocomplete="off" placeholder="0.00" maxlength="19" required />
  </span>
  {#if note}<small>{note}</small>{/if}
</label>

<style>
  span { display: flex; align-items: baseline; gap: 0.4rem; border-bottom: 2px solid var(--rule); color: var(--ink); font-size: 1.6rem; white-space: nowrap; }
  span:focus-within { border-color: var(--jade); }
  input { padding: 0; border: 0; outline: 0; background: none; font-size: 2.25rem; font-weight: 700; }
  input::placeholder { color: #8a9691; font-weight: 400; }
</style>
