<!-- Pages through rows that the API returns all at once. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import Pager from './Pager.svelte';
  import Table from './Table.svelte';

  let { title, headings, rows, row, size = 8 }: { title: string; headings: string[]; rows: T[]; row: Snippet<[T]>; size?: number } = $props();
  let index = $state(0);
</script>

<Table {title} {headings} rows={rows.slice(index * size, (index + 1) * size)} {row} />
<Pager {title} {index} hasNext={rows.length > (index + 1) * size} onturn={(to) => (index = to)} />
