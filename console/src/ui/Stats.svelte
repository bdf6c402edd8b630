<script lang="ts">
  let { stats }: { stats: [name: string, value: string][] } = $props();
</script>

<dl class="box">
  {#each stats as [name, value] (name)}
    <div><dt class="note">{name}</dt><dd class="figure">{value}</dd></div>
  {/each}
</dl>

<style>
  dl { display: flex; flex-wrap: wrap; gap: 0.8rem 1.5rem; }
  div { flex: 1 1 7.5rem; padding-left: 0.8rem; border-left: 2px solid var(--rule); }
  dd { font-variant-numeric: tabular-nums; }
</style>
