<!-- One page of a list at a time. It keeps only the cursors of the earlier ones. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import { withQuery } from '../api/http';
  import type { Page } from '../api/resources';
  import { t } from '../state/preferences.svelte';
  import { query } from '../state/query.svelte';
  import Loaded from './Loaded.svelte';
  import Pager from './Pager.svelte';
  import Table from './Table.svelte';

  interface Props { title: string; path: string; headings: string[]; row: Snippet<[T]>; size?: number; everyMs?: number }
  let { title, path, headings, row, size = 20, everyMs }: Props = $props();

  // A cursor belongs to its filters, so a new path starts at the first page.
  const list = $derived(path);
  let cursors = $derived<string[]>(list ? [] : []);
  // svelte-ignore state_referenced_locally (a list's interval never changes)
  const page = query<Page<T>>(() => withQuery(list, { limit: size, cursor: cursors.at(-1) }), everyMs);
  const next = $derived(page.data?.has_more ? page.data.next_cursor : null);
</script>

<Loaded query={page}>
  {#snippet children({ data, has_more })}
    {#if data.length || !has_more}
      <Table {title} {headings} rows={data} {row} />
    {:else}
      <p class="empty">{t('No match on this page. There may be more on the next.', '本页没有匹配项，下一页可能还有。')}</p>
    {/if}
  {/snippet}
</Loaded>
<Pager
  {title}
  index={cursors.length}
  hasNext={Boolean(next)}
  onturn={(index) => (cursors = [...cursors, next ?? ''].slice(0, index))}
/>
