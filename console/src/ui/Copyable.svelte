<script lang="ts">
  import { t } from '../state/preferences.svelte';

  let { title, text }: { title: string; text: string } = $props();
  let copied = $state('');

  // Browsers offer the clipboard only over HTTPS and on loopback. Elsewhere a click selects the text.
  const copy = () => navigator.clipboard.writeText(text).then(() => (copied = text), () => (copied = ''));
</script>

<div class="inset stack tight" role="group" aria-label={title}>
  <p class="row apart">
    <span class="note">{title}</span>
    {#if isSecureContext}
      <button type="button" class="small" onclick={copy}>{copied === text ? t('Copied', '已复制') : t('Copy', '复制')}</button>
    {/if}
  </p>
  <pre>{text}</pre>
</div>

<style>
  pre { user-select: all; }
</style>
