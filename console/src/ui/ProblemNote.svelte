<script lang="ts">
  import type { Problem } from '../api/http';
  import { t } from '../state/preferences.svelte';
  import { explain } from '../text/problems';

  let { problem }: { problem?: Problem } = $props();
</script>

{#if problem?.code === 'UNREACHABLE'}
  <p role="alert">{t('The gateway does not answer.', '网关没有响应。')}</p>
{:else if problem}
  {const { text, original } = $derived(explain(problem))}
  <div role="alert">
    {#if problem.code}<a href="/docs/errors/{problem.code}" target="_blank"><code>{problem.code}</code></a>{/if}
    {text}
    {#if original}<details><summary>{t('Original message', '英文原文')}</summary><span lang="en">{original}</span></details>{/if}
  </div>
{/if}

<style>
  summary { padding-top: 0.5rem; cursor: pointer; }
  [role='alert'] { padding: 0.6rem 0.8rem; border-radius: 6px; background: var(--bad-wash); color: var(--bad); overflow-wrap: anywhere; }
</style>
