<!-- Reads QR codes with the camera, where the browser can. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import Icon from '../../ui/Icon.svelte';

  let { oncode }: { oncode: (text: string) => void } = $props();

  type Detector = new (options: { formats: string[] }) => { detect(video: HTMLVideoElement): Promise<{ rawValue: string }[]> };
  const { BarcodeDetector } = globalThis as { BarcodeDetector?: Detector };
  const FRAME_MS = 250;
  let isUsable = $state(Boolean(BarcodeDetector && navigator.mediaDevices));

  function watch(video: HTMLVideoElement) {
    let isWatching = true;
    const camera = navigator.mediaDevices.getUserMedia({ video: { facingMode: 'environment' } });
    const read = async (stream: MediaStream) => {
      const detector = BarcodeDetector && new BarcodeDetector({ formats: ['qr_code'] });
      video.srcObject = stream;
      await video.play();
      while (isWatching && detector) {
        const [code] = await detector.detect(video);
        if (code && isWatching) oncode(code.rawValue);
        await new Promise((resume) => setTimeout(resume, FRAME_MS));
      }
    };
    camera.then(read).catch(() => (isUsable = false));
    return () => {
      isWatching = false;
      camera.then((stream) => stream.getTracks().forEach((track) => track.stop()), () => {});
    };
  }
</script>

{#if isUsable}
  <video muted playsinline aria-label={t('Camera', '相机')} {@attach watch}></video>
{:else}
  <div>
    <Icon name="scan" />
    <p>{t('This browser cannot scan. Use your phone’s camera app, or paste the code below.', '此浏览器无法扫码。请使用手机相机，或在下方粘贴。')}</p>
  </div>
{/if}

<style>
  video, div { width: 100%; aspect-ratio: 4 / 3; border-radius: 16px; background: var(--ink); object-fit: cover; }
  div { --icon: 4rem; display: grid; place-content: center; justify-items: center; gap: 1rem; padding: 2rem; color: #fff; text-align: center; }
</style>
