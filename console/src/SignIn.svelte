<script lang="ts">
  import { Problem } from './api/http';
  import { t } from './state/preferences.svelte';
  import { session } from './state/session.svelte';
  import Brand from './ui/Brand.svelte';
  import Preferences from './ui/Preferences.svelte';
  import ProblemNote from './ui/ProblemNote.svelte';

  let apiKey = $state('');
  let wasSent = $state(false);

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    // A header cannot carry every character, so a mistyped key would not even reach the gateway.
    if (/^[!-~]*$/.test(apiKey.trim())) await session.signIn(apiKey.trim());
    else session.problem = new Problem({ code: '', detail: t('An API key starts with pk_.', 'API 密钥以 pk_ 开头。') });
    wasSent = true;
  }
</script>

<main class="stack">
  <Brand />
  <form class="box stack" onsubmit={submit}>
    <h1>{t('Sign in', '登录')}</h1>
    <p class="muted">{t('The key stays in this tab, and is sent only to this gateway.', '密钥只保存在当前标签页，仅发送给本网关。')}</p>
    <label>{t('API key', 'API 密钥')}<input type="password" autocomplete="off" placeholder="pk_…" bind:value={apiKey} /></label>
    {#if wasSent || session.problem?.code !== 'UNAUTHENTICATED'}<ProblemNote problem={session.problem} />{/if}
    <button class="primary">{t('Sign in', '登录')}</button>
  </form>
  <Preferences />
</main>

<style>
  main { max-width: 25rem; margin: 16vh auto 0; padding: 1rem; }
  form { padding: 1.5rem; }
</style>
