<!-- A resource name, as a link if the console has a page for it. -->
<script lang="ts">
  import { idOf } from '../api/http';
  import { aliases } from '../state/aliases.svelte';
  import { href } from '../state/route.svelte';
  import { shortId } from '../text/labels';

  const PAGES: Record<string, string> = { accounts: 'accounts', transfers: 'payments', charges: 'payments', envelopes: 'envelopes' };

  let { name = '' }: { name?: string } = $props();
  const page = $derived(PAGES[name.slice(0, name.lastIndexOf('/'))]);
  const text = $derived(shortId(aliases.of(name)));
</script>

{#if page}<a href={href(page, idOf(name))} title={idOf(name)}>{text}</a>{:else}<span title={name}>{text || '–'}</span>{/if}
