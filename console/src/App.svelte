<script lang="ts">
  import Shell from './Shell.svelte';
  import SignIn from './SignIn.svelte';
  import { preferences } from './state/preferences.svelte';
  import { session } from './state/session.svelte';

  void session.resume();

  $effect(() => {
    document.documentElement.lang = preferences.isChinese ? 'zh-CN' : 'en';
    document.documentElement.classList.toggle('dark', preferences.isDark);
  });
</script>

<!-- Changing the caller removes the shell, and with it everything that was loaded for the last one. -->
{#if session.caller}
  <Shell caller={session.caller} />
{:else if session.problem}
  <SignIn />
{/if}
