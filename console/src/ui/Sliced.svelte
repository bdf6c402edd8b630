<!-- Pages through rows that the API returns all at once. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import Pager from './Pager.svelte';
  import Table from './Table.svelte';

  const SIZE = 8;

  let { title, headings, rows, row }: { title: string; headings: string[]; rows: T[]; row: Snippet<[T]> } = $props();
  let index = $state(0);
</script>

<Table {title} {headings} rows={rows.slice(index * SIZE, (index + 1) * SIZE)} {row} />
<Pager {title} {index} hasNext={rows.length > (index + 1) * SIZE} onturn={(to) => (index = to)} />
