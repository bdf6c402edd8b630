<!-- The wallet's device keys: the passkeys of browsers, and the keys of the tenant's own apps. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { time } from '../../../src/text/time';
  import type { DeviceKey, Security } from '../../api/resources';
  import { write } from '../../api/write';
  import { offer } from '../../pay/offer.svelte';
  import { KEYS_MAX, createKey, isSupported, ownKey } from '../../pay/passkey';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';

  const protection = query<Security['protection']>(() => `${session.account}/protection`);
  const own = $derived(ownKey(protection.data?.device_keys));
  const support = isSupported();

  async function add() {
    const title = t('Set up a passkey', '开通通行密钥');
    sheet.open({ title, facts: [], path: `${session.account}/device-keys`, body: await createKey(), password: 'only' });
  }

  async function remove(key: DeviceKey) {
    if (key === own) offer.decline();
    await write(`${key.name}:revoke`);
  }
</script>

<Screen title={t('Passkeys', '通行密钥')} back="/me">
  <Loaded query={protection}>
    {#snippet children({ device_keys: keys = [] })}
      <div class="list">
        {#each keys as key (key.name)}
          {const added = $derived(key.needs_confirmation ? t('Paused', '已暂停') : time(key.create_time).slice(0, 10))}
          <Row icon="passkey" title={key.label || t('Unnamed device', '未命名设备')} note={key === own ? t(`This device · ${added}`, `本机 · ${added}`) : added}>
            <Form verb={t('Remove', '移除')} look="small danger" run={() => remove(key)} />
          </Row>
        {:else}
          <p class="empty">{t('You have no passkey.', '尚未开通通行密钥。')}</p>
        {/each}
      </div>
      {#if keys.some((key) => key.needs_confirmation)}
        <p class="warning">{t('After an outage, passkeys are paused. To resume one, pay with your password on its device. Remove any that you have lost.', '系统故障恢复后，通行密钥已暂停。在对应设备上用支付密码付款一次即可恢复；已丢失的设备请移除。')}</p>
      {/if}
      {#await support then canAdd}
        {#if !canAdd}
          <p class="warning">{t('This browser cannot make a passkey here.', '当前浏览器无法在此创建通行密钥。')}</p>
        {:else if !own && keys.length >= KEYS_MAX}
          <p class="warning">{t('To set one up on this device, remove another first.', '如需在本机开通，请先移除一个。')}</p>
        {:else if !own}
          <Form verb={t('Set up a passkey', '开通通行密钥')} run={add} />
        {/if}
      {/await}
      <p class="note">
        {t('A passkey confirms payments by fingerprint, face or screen lock. Anyone who can unlock its device can pay. A new payment password removes them all.', '通行密钥可用指纹、面容或锁屏密码确认付款，能解锁该设备的人都可以付款。修改支付密码后将全部失效。')}
      </p>
    {/snippet}
  </Loaded>
</Screen>
