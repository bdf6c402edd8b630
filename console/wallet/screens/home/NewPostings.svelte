<!-- What is paid or received while a code is shown. -->
<script lang="ts">
  import { get } from '../../../src/api/http';
  import { Query } from '../../../src/state/query.svelte';
  import type { Page, Posting } from '../../api/resources';
  import { session } from '../../state/session.svelte';
  import PostingRow from '../bills/PostingRow.svelte';

  const POLL_MS = 2000;
  let earlier: string[] | undefined;
  const postings = new Query(
    () => `${session.account}/postings?limit=5`,
    async (path) => {
      const { data } = await get<Page<Posting>>(path);
      const known = (earlier ??= data.map(({ transfer }) => transfer));
      return data.filter(({ transfer }) => !known.includes(transfer));
    },
    POLL_MS,
  );
</script>

<div role="status">
  {#if postings.data?.length}<div class="list">{#each postings.data as posting, index (index)}<PostingRow {posting} />{/each}</div>{/if}
</div>
