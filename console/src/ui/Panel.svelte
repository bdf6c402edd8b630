<script lang="ts">
  import type { Snippet } from 'svelte';

  let { title, tools, children }: { title: string; tools?: Snippet; children: Snippet } = $props();
  const id = $props.id();
</script>

<section class="box stack" aria-labelledby={id}>
  <div class="row apart">
    <h2 {id}>{title}</h2>
    {#if tools}<div class="row">{@render tools()}</div>{/if}
  </div>
  {@render children()}
</section>

<style>
  section { gap: 0.8rem; }
</style>
