<!-- A text in which each mention of customer support is a link to it. -->
<script lang="ts">
  import { session } from '../state/session.svelte';

  let { text }: { text: string } = $props();
  const parts = $derived(session.supportUrl ? text.split(/(customer support|(?:联系)?客服)/i) : [text]);
</script>

{#each parts as part, index (index)}{#if index % 2}<a href={session.supportUrl} target="_blank" rel="noreferrer">{part}</a>{:else}{part}{/if}{/each}

<style>
  a { padding-block: 0.6rem; font-weight: 600; text-decoration: underline; white-space: nowrap; }
</style>
