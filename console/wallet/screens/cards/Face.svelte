<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import type { Card } from '../../api/resources';
  import { cardKind, cardName, word } from '../../text/words';

  let { card }: { card: Card } = $props();
</script>

<!-- The colour helps to tell cards apart. -->
<div class={['', 'red', 'blue', 'bronze'][Number(card.last_four) % 4]}>
  <p>
    <span class="grow"><b><bdi>{card.label || cardName(card)}</bdi></b><span class="kind">{cardKind(card)}</span></span>
    {#if card.label}<i>{word(card.brand)}</i>{/if}
  </p>
  <p>
    <span class="grow number">**** **** {card.last_four}</span>
    {#if card.autopay}{t('Autopay', '自动还款')}{:else if card.is_others}{t('Someone else’s', '他人卡')}{/if}
  </p>
</div>

<style>
  div { display: grid; gap: 2.25rem; padding: 1.1rem 1.25rem; border-radius: 16px; background: linear-gradient(120deg, #26343a, #4a5f68); color: #fff; }
  .red { background: linear-gradient(120deg, #8f1d22, #c4402f); }
  .blue { background: linear-gradient(120deg, #16296b, #2f5cb8); }
  .bronze { background: linear-gradient(120deg, #3a2a17, #8a5a17); }
  p { display: flex; align-items: baseline; gap: 0.5rem; }
  i { font-weight: 700; }
  .kind { display: block; font-size: 0.875rem; }
  .number { font-size: 1.3rem; letter-spacing: 0.08em; }
</style>
