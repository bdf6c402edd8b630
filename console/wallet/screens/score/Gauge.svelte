<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';

  let { score, zone }: { score: number; zone: string } = $props();
  const ARC = 'M12 100a88 88 0 0 1 176 0';
  const standing: Record<string, string> = $derived({
    green: t('Good standing', '信用良好'), yellow: t('Needs care', '信用预警'), red: t('Restricted', '权益受限'),
  });
</script>

<div class={zone}>
  <svg viewBox="0 0 200 108" aria-hidden="true"><path d={ARC} /><path class="value" d={ARC} pathLength="1000" stroke-dasharray="{score} 1000" /></svg>
  <p class="figure">{score}<small>{standing[zone]}</small></p>
</div>

<style>
  div { display: grid; place-items: end center; color: var(--jade); text-align: center; }
  .yellow { color: var(--amber); }
  .red { color: var(--red); }
  svg, p { grid-area: 1 / 1; }
  svg { width: 15rem; fill: none; stroke: var(--rule); stroke-width: 11; stroke-linecap: round; }
  .value { stroke: currentColor; }
  p { font-size: 3.25rem; }
  small { font-size: 0.9rem; letter-spacing: 0; }
</style>
