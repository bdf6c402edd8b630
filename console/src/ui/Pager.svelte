<script lang="ts">
  import { t } from '../state/preferences.svelte';

  let { title, index, hasNext, onturn }: { title: string; index: number; hasNext: boolean; onturn: (index: number) => void } = $props();
  // The buttons stay while a page loads and are never disabled outright, so that they keep the keyboard's focus.
  let wasTurned = $state(false);

  function turn(to: number, isAllowed: boolean) {
    wasTurned = true;
    if (isAllowed) onturn(to);
  }
</script>

{#if hasNext || wasTurned}
  <nav class="row" aria-label="{title}: {t('pages', '分页')}">
    <span class="note">{t(`Page ${index + 1}`, `第 ${index + 1} 页`)}</span>
    <button class="small" aria-disabled={index === 0} onclick={() => turn(index - 1, index > 0)}>{t('Previous', '上一页')}</button>
    <button class="small" aria-disabled={!hasNext} onclick={() => turn(index + 1, hasNext)}>{t('Next', '下一页')}</button>
  </nav>
{/if}

<style>
  nav { justify-content: end; }
  [aria-disabled='true'] { opacity: 0.45; cursor: default; }
</style>
