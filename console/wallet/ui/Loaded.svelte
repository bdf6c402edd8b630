<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import { t } from '../../src/state/preferences.svelte';
  import type { Query } from '../../src/state/query.svelte';
  import { problemText } from '../text/problems';
  import Message from './Message.svelte';

  let { query, children }: { query: Query<T>; children: Snippet<[T]> } = $props();
</script>

{#if query.problem}<p class="error" role="alert"><Message text={problemText(query.problem)} /></p>{/if}
{#if query.data !== undefined}
  {@render children(query.data)}
{:else if !query.problem}
  <p class="empty" aria-busy="true">{t('Loading…', '加载中…')}</p>
{/if}
