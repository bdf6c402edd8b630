<script lang="ts">
  import { displayName } from '../api/payees';

  let { of }: { of: string } = $props();
  const name = $derived(of);
</script>

{#await displayName(name)}<span aria-busy="true">…</span>{:then text}<bdi>{text}</bdi>{/await}
