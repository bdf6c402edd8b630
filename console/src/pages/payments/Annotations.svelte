<!-- A memo and metadata, as entries of a description list. -->
<script lang="ts">
  import { t } from '../../state/preferences.svelte';

  let { memo, metadata = {} }: { memo?: string; metadata?: Record<string, string> } = $props();
  const pairs = $derived(Object.entries(metadata).map(([key, value]) => `${key}=${value}`));
</script>

{#if memo}<dt>{t('Memo', '备注')}</dt><dd>{memo}</dd>{/if}
{#if pairs.length}<dt>{t('Metadata', '元数据')}</dt><dd><pre>{pairs.join('\n')}</pre></dd>{/if}
