<script lang="ts">
  import { t } from '../../state/preferences.svelte';
  import Badge from '../../ui/Badge.svelte';

  let { state }: { state: string } = $props();
</script>

<!-- In Chinese, an open envelope and an open account do not share a word. -->
<Badge value={state} text={state === 'open' ? t('Open', '可领取') : undefined} />
