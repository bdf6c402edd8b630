<script lang="ts">
  import Icon from './Icon.svelte';
  import Message from './Message.svelte';

  let { tone, title, text }: { tone: 'good' | 'bad' | 'warn' | 'wait' | 'busy' | 'passkey'; title: string; text?: string } = $props();
  const ICONS = { good: 'check', bad: 'close', warn: 'alert', wait: 'clock', passkey: 'passkey' } as const;
</script>

<div>
  <span class={tone}>{#if tone !== 'busy'}<Icon name={ICONS[tone]} />{/if}</span>
  <h2>{title}</h2>
  {#if text}<p class="note"><Message {text} /></p>{/if}
</div>

<style>
  div { display: grid; justify-items: center; gap: 0.4rem; padding: 0.5rem 0; text-align: center; }
  h2 { font-size: 1.15rem; }
  span { --icon: 2rem; display: grid; place-items: center; width: 3.5rem; height: 3.5rem; border-radius: 50%; color: #fff; }
  .good { background: var(--jade); }
  .bad { background: var(--red); }
  .warn { background: var(--amber); }
  .wait { background: var(--warn-wash); color: var(--amber); }
  .passkey { --icon: 2.3rem; background: var(--good-wash); color: var(--jade); }
  .busy { border: 4px solid var(--good-wash); border-top-color: var(--jade); animation: spin 0.9s linear infinite; }
  @keyframes spin { to { rotate: 1turn; } }
</style>
