<!-- Shows a query's data once it is there, and says since when it is stale if a reload fails. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import { t } from '../state/preferences.svelte';
  import type { Query } from '../state/query.svelte';
  import { timeOfDay } from '../text/time';
  import ProblemNote from './ProblemNote.svelte';

  interface Props {
    query: Query<T>;
    children: Snippet<[T]>;
    /** An error code that only means that there is nothing yet, and what to say then. */
    absent?: [code: string, text: string];
  }
  let { query, children, absent }: Props = $props();
</script>

{#if absent && query.problem?.code === absent[0]}
  <p class="empty">{absent[1]}</p>
{:else}
  <ProblemNote problem={query.problem} />
{/if}
{#if query.data !== undefined}
  {#if query.problem}<p class="note">{t('Stale since', '数据停留在')} {timeOfDay(query.loadedAt)}</p>{/if}
  {@render children(query.data)}
{:else if !query.problem}
  <p class="empty" aria-busy="true">{t('Loading…', '加载中…')}</p>
{/if}
