<script lang="ts" module>
  export type Stat = [name: string, value: string, isAlarming?: boolean];
</script>

<script lang="ts">
  let { stats }: { stats: Stat[] } = $props();
</script>

<dl class="box">
  {#each stats as [name, value, isAlarming] (name)}
    <div class={{ loss: isAlarming }}><dt class="note">{name}</dt><dd class="figure">{value}</dd></div>
  {/each}
</dl>

<style>
  dl { display: flex; flex-wrap: wrap; gap: 0.8rem 1.5rem; }
  div { flex: 1 1 7.5rem; padding-left: 0.8rem; border-left: 2px solid var(--rule); }
  .loss { border-color: var(--bad); }
  .loss dt { color: inherit; font-weight: 600; }
  dd { font-variant-numeric: tabular-nums; }
</style>
