<script lang="ts">
  let { title, part }: { title: string; part: number } = $props();
  const percent = $derived(Math.max(0, Math.min(100, Math.round(part * 100) || 0)));
</script>

<div role="meter" aria-label={title} aria-valuenow={percent} aria-valuemin="0" aria-valuemax="100">
  <span style:width="{percent}%"></span>
</div>

<style>
  div { height: 6px; border-radius: 3px; background: var(--rule); }
  span { display: block; height: 100%; border-radius: 3px; background: var(--series); transition: width 0.4s; }
</style>
