<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { time } from '../../../src/text/time';
  import type { Account, Payee, Security } from '../../api/resources';
  import { write } from '../../api/write';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';
  import Language from '../../ui/Language.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Download from './Download.svelte';

  const security = query<Security>(() => `${session.account}/security`);
  const payee = query<Payee>(() => `${session.account}/payee`);
  const account = query<Account>(() => session.account);
  const isClosed = $derived(account.data?.state === 'closed');
  const password = $derived(security.data?.password);
  const lock = $derived(password?.unlock_time && time(password.unlock_time).slice(5, 16));
  const unset = $derived(password && !password.is_set ? t('Not set', '未设置') : '');

  async function signOut() {
    await write(`${session.credential?.name}:revoke`);
    session.forget('none');
    replace('/');
  }
</script>

<Screen title={t('Me', '我的')}>
  {#snippet end()}<Language />{/snippet}
  <div class="list"><Row icon="person" payee={session.account} note={idOf(session.account)} /></div>
  {#if payee.data?.handle && account.data && !isClosed}<p class="note center">{t('Others can pay you at', '他人可凭此向你转账：')} <b>{payee.data.handle}</b></p>{/if}
  {#if account.data?.wire_reference && !isClosed}
    <p class="note center">{t('Your reference for bank transfers:', '银行汇款时请填写附言：')} <b class="reference">{account.data.wire_reference}</b></p>
  {/if}
  <h2 class="heading">{t('Security', '安全')}</h2>
  <div class="list">
    <Row icon="lock" title={t('Payment password', '支付密码')} note={lock ? t(`Locked until ${lock}`, `已锁定至 ${lock}`) : unset} href="/password" />
    <Row icon="passkey" title={t('Passkeys', '通行密钥')} end={String(security.data?.protection.device_keys?.length || '')} href="/passkeys" />
    <Row icon="score" title={t('Limits', '支付限额')} href="/limits" />
    <Row icon="bill" title={t('Mandates', '免密与自动扣款')} href="/mandates" />
    <Row icon="shield" title={t('Signed-in devices', '登录设备')} href="/sessions" />
  </div>
  <div class="list">
    <Row title={t('Freeze the wallet', '冻结钱包')} note={security.data?.freezes.length ? t('Frozen', '已冻结') : ''} href="/freeze" />
    {#if !isClosed}<Row title={t('Close the wallet', '注销钱包')} href="/close" />{/if}
  </div>
  {#if session.supportUrl}<a class="button" href={session.supportUrl} target="_blank" rel="noreferrer">{t('Contact customer support', '联系客服')}</a>{/if}
  <Download />
  <Form verb={t('Sign out', '退出登录')} look="" run={signOut} />
</Screen>

<style>
  .reference { user-select: all; }
</style>
