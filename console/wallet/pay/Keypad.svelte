<!-- A password may be longer than six characters and have letters, so nothing is sent until the customer confirms. -->
<script lang="ts">
  import { t } from '../../src/state/preferences.svelte';
  import Icon from '../ui/Icon.svelte';

  let { error, verb, onsubmit }: { error: string; verb: string; onsubmit: (password: string) => void } = $props();
  let password = $state('');
  let usesKeyboard = $state(false);
  let field: HTMLInputElement;
  $effect(() => {
    void usesKeyboard;
    field.blur();
    field.focus({ preventScroll: true });
  });

  function submit(event: SubmitEvent) {
    event.preventDefault();
    onsubmit(password);
  }
</script>

<form onsubmit={submit}>
  <input
    bind:this={field} bind:value={password} type="password" inputmode={usesKeyboard ? 'text' : 'none'} autocomplete="off" maxlength="64" required
    aria-label={t('Payment password', '支付密码')} placeholder={t('Payment password', '请输入支付密码')}
  />
  {#if error}<p class="error center" role="alert">{error}</p>{/if}
  <div>
    {#each '123456789' as digit (digit)}<button type="button" onclick={() => (password += digit)}>{digit}</button>{/each}
    <button type="button" class="letters" aria-pressed={usesKeyboard} onclick={() => (usesKeyboard = !usesKeyboard)}>ABC</button>
    <button type="button" class="zero" onclick={() => (password += '0')}>0</button>
    <button type="button" class="erase" aria-label={t('Delete', '删除')} onclick={() => (password = password.slice(0, -1))}><Icon name="erase" /></button>
    <button class="primary" disabled={!password}>{verb}</button>
  </div>
</form>

<style>
  form { display: grid; gap: 0.6rem; margin-top: 0.25rem; }
  input { text-align: center; font-size: 1.4rem; letter-spacing: 0.5em; padding-block: 0.4rem; }
  input::placeholder { font-size: 1rem; letter-spacing: 0; }
  div { display: grid; grid-template-columns: repeat(4, minmax(0, 1fr)); gap: 0.4rem; }
  button { padding: 0; font-size: 1.3rem; font-weight: 500; }
  button:not(.primary) { background: var(--page); color: var(--ink); }
  .letters { font-size: 0.9rem; }
  .zero { grid-column: span 2; }
  .erase { grid-area: 1 / 4; }
  .primary { grid-area: 2 / 4 / span 3; font-size: 1rem; font-weight: 600; }
</style>
