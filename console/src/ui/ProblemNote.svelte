<script lang="ts">
  import type { Problem } from '../api/http';
  import { t } from '../state/preferences.svelte';

  let { problem }: { problem?: Problem } = $props();
</script>

{#if problem?.code === 'UNREACHABLE'}
  <p role="alert">{t('The gateway does not answer.', '网关没有响应。')}</p>
{:else if problem}
  <p role="alert">
    {#if problem.code}<a href="/docs/errors/{problem.code}" target="_blank"><code>{problem.code}</code></a>{/if}
    {problem.message}
  </p>
{/if}

<style>
  p { padding: 0.6rem 0.8rem; border-radius: 6px; background: var(--bad-wash); color: var(--bad); overflow-wrap: anywhere; }
</style>
