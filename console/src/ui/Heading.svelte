<script lang="ts">
  import type { Snippet } from 'svelte';
  import { href } from '../state/route.svelte';

  interface Props { title: string; back?: [page: string, title: string]; children?: Snippet }
  let { title, back, children }: Props = $props();
</script>

<div class="row apart">
  <div>
    {#if back}<a class="note" href={href(back[0])}>← {back[1]}</a>{/if}
    <h1>{title}</h1>
  </div>
  <div class="row">{@render children?.()}</div>
</div>

<style>
  .apart { min-height: 2.6rem; align-items: end; }
</style>
