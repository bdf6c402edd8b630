<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { replace } from '../../state/route.svelte';
  import { Mistake } from '../../text/problems';
  import Form from '../../ui/Form.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Camera from './Camera.svelte';
  import { routeOfCode } from './codes';

  let typed = $state('');
  let isForeign = $state(false);
  const unknown = $derived(t('This is not a code that the wallet can pay or open.', '钱包无法识别这个二维码或链接。'));

  function follow(text: string): boolean {
    const route = routeOfCode(text);
    if (route) replace(route);
    return Boolean(route);
  }

  function run() {
    if (!follow(typed)) throw new Mistake(unknown);
  }
</script>

<Screen title={t('Scan', '扫一扫')} back="/">
  <Camera oncode={(text) => (isForeign = !follow(text))} />
  {#if isForeign}<p class="warning" role="status">{unknown}</p>{/if}
  <Form verb={t('Continue', '下一步')} {run}>
    <label>{t('Code or link', '二维码内容或链接')}<input bind:value={typed} placeholder="paycore:…" autocapitalize="off" autocomplete="off" required /></label>
  </Form>
</Screen>
