<script lang="ts">
  import type { Score, ScoreParts } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Meter from '../../ui/Meter.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { score }: { score: Score } = $props();
  const parts: [keyof ScoreParts, string][] = $derived([
    ['payment', t('Payments', '支付行为')],
    ['compliance', t('Compliance', '守约记录')],
    ['social', t('Social', '社交关系')],
    ['assets', t('Assets', '资产状况')],
  ]);
</script>

<Panel title={t('Score', '当前分数')}>
  {#snippet tools()}
    {#if score.is_suspended}<Badge value="suspended" />{/if}
    <Badge value={score.zone} />
  {/snippet}
  <p class="figure">{score.score}</p>
  {#each parts as [part, title] (part)}
    <div>
      <p class="row apart"><span>{title} <span class="note">{score.weights[part]}%</span></span>{score.sub_scores[part]}</p>
      <Meter {title} part={score.sub_scores[part] / 1000} />
    </div>
  {/each}
</Panel>

<style>
  .figure { font-size: 4rem; line-height: 1.1; }
</style>
