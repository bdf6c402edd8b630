<!-- A fact without a value is left out. -->
<script lang="ts">
  import type { Fact } from '../pay/confirmation';

  let { facts }: { facts: Fact[] } = $props();
</script>

<dl>
  {#each facts.filter(([, value]) => value) as [label, value, note], index (index)}
    <dt>{label}</dt>
    <dd><bdi>{value}</bdi>{#if note}<small>{note}</small>{/if}</dd>
  {/each}
</dl>

<style>
  dl { display: grid; grid-template-columns: auto minmax(0, 1fr); gap: 0.5rem 1rem; margin: 0.6rem 0; }
  dt { max-width: 11rem; color: var(--muted); }
  dd { margin: 0; text-align: right; }
</style>
