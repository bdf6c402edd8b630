<!-- A resource name, as a link to its page, or to the search if that can show it. -->
<script lang="ts">
  import { idOf } from '../api/http';
  import { aliases } from '../state/aliases.svelte';
  import { href, searchHref } from '../state/route.svelte';
  import { shortId } from '../text/labels';

  const PAGES: Record<string, string> = { accounts: 'accounts', transfers: 'payments', charges: 'payments', envelopes: 'envelopes' };
  const SEARCHABLE = /^(holds|offers|refunds|repayments|service-orders|services|transactions)\/|\/credit-lines\/[^/]+$/;

  let { name = '', text: given }: { name?: string; text?: string } = $props();
  const page = $derived(PAGES[name.slice(0, name.lastIndexOf('/'))]);
  const address = $derived(page ? href(page, idOf(name)) : SEARCHABLE.test(name) && searchHref(name));
  const text = $derived(given ?? shortId(aliases.of(name)));
</script>

{#if address}<a href={address} title={idOf(name)}><bdi>{text}</bdi></a>{:else}<span title={name}>{text || '–'}</span>{/if}
