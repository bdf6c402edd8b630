<!-- The stages that a payment to or from a card has reached. -->
<script lang="ts">
  import { t } from '../../src/state/preferences.svelte';
  import { time } from '../../src/text/time';
  import type { Repayment } from '../api/resources';
  import { word } from '../text/words';

  let { stages, kind }: { stages: Repayment['progress']; kind?: Repayment['kind'] } = $props();
  // A payment is refunded only after the bank has paid.
  const refunded = $derived(kind === 'payment' ? t('Returned to you', '已退回') : t('Declined', '被拒绝'));
</script>

<ol>
  {#each stages as { stage, reach_time }, index (index)}
    <li class={{ failed: ['refunded', 'not_funded'].includes(stage) }}><span class="grow">{stage === 'refunded' ? refunded : word(stage)}</span><small>{time(reach_time).slice(5)}</small></li>
  {/each}
</ol>

<style>
  ol { margin: 0; padding: 0; list-style: none; }
  li { position: relative; display: flex; align-items: center; height: 2rem; padding-left: 1.4rem; }
  li::before, li + li::after { content: ''; position: absolute; background: var(--jade); }
  li::before { left: 0; width: 10px; height: 10px; border-radius: 50%; }
  li + li::after { left: 4px; bottom: 50%; width: 2px; height: 2rem; }
  .failed { --jade: var(--red); }
</style>
