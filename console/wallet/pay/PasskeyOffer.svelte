<script lang="ts">
  import { t } from '../../src/state/preferences.svelte';
  import Form from '../ui/Form.svelte';
  import Status from '../ui/Status.svelte';
  import { offer } from './offer.svelte';

  let dialog: HTMLDialogElement;
  $effect(() => dialog.showModal());
</script>

<dialog bind:this={dialog} aria-label={t('Passkey', '通行密钥')} onclose={() => offer.close()}>
  <div class="stack">
    {#if offer.stage === 'enrolled'}
      <div role="status">
        <Status tone="good" title={t('Your passkey is ready', '通行密钥已开通')} text={t('You can remove it under Me, Passkeys.', '可在“我的 > 通行密钥”中移除。')} />
      </div>
      <button class="primary" onclick={() => offer.close()}>{t('Done', '完成')}</button>
    {:else if offer.paused}
      <Status
        tone="passkey" title={t('Your passkey is paused', '通行密钥已暂停')}
        text={t('After an outage, each passkey has to be confirmed once with the password.', '系统故障恢复后，每个通行密钥都需凭支付密码确认一次。')}
      />
      <Form verb={t('Resume the passkey', '恢复通行密钥')} run={() => offer.accept()} />
      <button class="plain" onclick={() => offer.close()}>{t('Not now', '暂不恢复')}</button>
    {:else}
      <Status
        tone="passkey" title={t('Pay faster next time', '下次付款更快捷')}
        text={t('With a passkey you confirm by fingerprint, face or screen lock. Anyone who can unlock this device can then pay.', '开通通行密钥后，可用指纹、面容或锁屏密码确认付款。能解锁本机的人都将可以付款。')}
      />
      <Form verb={t('Set up a passkey', '开通通行密钥')} run={() => offer.accept()} />
      <button class="plain" onclick={() => offer.decline()}>{t('Not now', '暂不开通')}</button>
    {/if}
  </div>
</dialog>

<style>
  div.stack { padding-top: 1rem; }
  .plain { color: var(--jade); }
</style>
