<!-- A link for another phone, as a QR code and as text. -->
<script lang="ts">
  import QrCode from '../../src/pages/envelopes/QrCode.svelte';
  import { t } from '../../src/state/preferences.svelte';

  let { address, title }: { address: string; title: string } = $props();
  let field: HTMLInputElement;
  let isCopied = $state(false);

  /** Where the browser refuses both, the link stays selected. */
  async function share() {
    field.select();
    if ('share' in navigator) await navigator.share({ url: address }).catch(() => {});
    else await (navigator as Navigator).clipboard?.writeText(address).then(() => (isCopied = true), () => {});
  }
</script>

<div class="qr"><QrCode text={address} {title} /></div>
<div class="link">
  <input bind:this={field} readonly value={address} aria-label={t('Link', '链接')} />
  <button onclick={share}>{isCopied ? t('Copied', '已复制') : t('Share', '分享')}</button>
</div>

<style>
  .link { display: flex; gap: 0.5rem; }
  input { color: var(--muted); text-overflow: ellipsis; }
  button { flex: none; }
</style>
