<script lang="ts">
  import { encode } from 'uqr';

  let { text, title }: { text: string; title: string } = $props();
  const { data, size } = $derived(encode(text, { ecc: 'M', border: 4 }));
  const modules = $derived(data.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : ''))).join(''));
</script>

<svg role="img" aria-label={title} viewBox="0 0 {size} {size}" shape-rendering="crispEdges"><path d={modules} /></svg>

<style>
  /* Scanners need dark on light, whatever the theme. */
  svg { flex: none; width: 9.5rem; border-radius: 6px; background: #fff; fill: #000; }
</style>
