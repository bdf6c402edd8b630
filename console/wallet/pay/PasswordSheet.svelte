<script lang="ts">
  import { t } from '../../src/state/preferences.svelte';
  import { Query, query } from '../../src/state/query.svelte';
  import { money } from '../../src/text/money';
  import type { Security } from '../api/resources';
  import { recentSecurity } from '../api/security';
  import { session } from '../state/session.svelte';
  import Facts from '../ui/Facts.svelte';
  import Icon from '../ui/Icon.svelte';
  import Status from '../ui/Status.svelte';
  import Keypad from './Keypad.svelte';
  import Receipt from './Receipt.svelte';
  import { type Confirmation, isSignable } from './confirmation';
  import { payingKey } from './passkey';
  import { STOPS, reasonText } from './risk';
  import { sheet } from './sheet.svelte';

  let { shown }: { shown: Confirmation } = $props();
  // It is read once, and not again after each write.
  const security: Query<Security> = new Query(() => session.account, async () => security.data ?? recentSecurity());
  const keys = $derived(security.data && (security.data.protection.device_keys ?? []));
  const passkey = $derived(isSignable(shown) && !sheet.reason ? payingKey(keys) : undefined);
  // The API does not say whose account is frozen.
  const frozen = query<Security>(() => (sheet.stage === 'failed' && sheet.code === 'ACCOUNT_FROZEN' ? `${session.account}/security` : ''));
  const isOwnFreeze = $derived(frozen.data?.freezes.length);
  const cause = $derived(sheet.reason && sheet.code in STOPS ? reasonText(sheet.reason) + t(' ', '') : '');
  const failure = $derived(isOwnFreeze ? t('This wallet is frozen. Contact customer support to unfreeze it.', '本钱包已冻结，如需解冻请联系客服。') : cause + sheet.error);
  let dialog: HTMLDialogElement;
  $effect(() => dialog.showModal());

  // A browser closes a dialog at the second Escape, whatever the page says.
  function onclose() {
    if (sheet.isBusy) dialog.showModal();
    else sheet.close();
  }
</script>

<dialog bind:this={dialog} aria-labelledby="sheet-title" {onclose}>
  <header>
    <h2 id="sheet-title">{shown.title}</h2>
    <button class="plain" aria-label={t('Close', '关闭')} disabled={sheet.isBusy} onclick={() => sheet.close()}><Icon name="close" /></button>
  </header>
  {#if sheet.isResumed}<p class="note center">{t('You began this earlier.', '这是你之前发起的一笔交易。')}</p>{/if}
  {#if shown.amount}<p class="figure center">{money(shown.amount)}</p>{/if}
  <Facts facts={shown.facts} />
  {#if sheet.stage === 'password' && !security.data && !security.problem}
    <p class="outcome empty" aria-busy="true">{t('Loading…', '加载中…')}</p>
  {:else if sheet.stage === 'password' && security.data?.password.is_set === false}
    <div class="outcome stack" role="status">
      <Status tone="warn" title={t('Set a payment password first', '请先设置支付密码')} />
      <a class="button primary" href="#/password" onclick={() => sheet.close()}>{t('Set a password', '去设置')}</a>
    </div>
  {:else if sheet.stage === 'password' && passkey && !sheet.usesPassword}
    <div class="outcome stack">
      <Status tone="passkey" title={t('No password needed', '无需支付密码')} text={t('Use your fingerprint, face or screen lock.', '请验证指纹、面容或锁屏密码。')} />
      <div class="stack">
        <button class="primary" aria-busy={Boolean(sheet.prompt)} onclick={() => sheet.submitSigned(passkey)}>{t('Confirm with your passkey', '用通行密钥确认')}</button>
        <button class="plain" onclick={() => sheet.choose(true)}>{t('Use the password', '改用支付密码')}</button>
      </div>
    </div>
  {:else if sheet.stage === 'warning'}
    <div class="outcome stack" role="alert">
      <Status tone="warn" title={t('This could be a scam', '当心诈骗')} text={reasonText(sheet.reason)} />
      <p class="warning">
        {t('Nothing has been paid yet. If somebody is hurrying you, promising a reward, or claiming to be the police or a bank, do not pay.', '尚未付款。如果有人催促你付款、许诺回报，或自称公检法、银行人员，请勿付款。')}
      </p>
      <button class="primary" onclick={() => sheet.close()}>{t('Do not pay', '取消付款')}</button>
      <button class="plain" onclick={() => sheet.choose(true)}>{t('Pay anyway', '仍要付款')}</button>
    </div>
  {:else if sheet.stage === 'password'}
    {#if sheet.reason}<p class="warning">{reasonText(sheet.reason)}</p>{/if}
    <Keypad error={sheet.error} verb={shown.amount ? t('Confirm', '确认') : t('OK', '确定')} onsubmit={(password) => sheet.submit(password, keys)} />
    {#if passkey}<button class="plain other" onclick={() => sheet.choose(false)}>{t('Use the passkey', '改用通行密钥')}</button>{/if}
  {:else}
    <div class="outcome stack" role="status">
      {#if sheet.stage === 'sending'}
        <Status tone="busy" title={t('Sending…', '正在提交…')} />
      {:else if sheet.stage === 'checking'}
        <Status tone="busy" title={t('Checking the result…', '正在查询结果…')} text={t('It will not be made twice.', '不会重复扣款。')} />
      {:else if sheet.stage === 'unknown'}
        <Status tone="warn" title={t('The result is not known yet', '暂未查到结果')} text={t('It may have gone through. Do not pay again.', '交易可能已成功，请勿重复支付。')} />
        <button class="primary" onclick={() => sheet.checkAgain()}>{t('Check again', '再次查询')}</button>
      {:else if sheet.stage === 'failed'}
        <Status tone="bad" title={t('Not completed', '未完成')} text={failure} />
        <button onclick={() => sheet.close()}>{t('Back', '返回')}</button>
      {:else if sheet.posted}
        <Receipt posted={sheet.posted} />
        <button class="primary" onclick={() => sheet.close()}>{t('Done', '完成')}</button>
      {/if}
    </div>
  {/if}
</dialog>

<style>
  header { display: flex; align-items: center; justify-content: space-between; margin-right: -0.75rem; }
  h2 { font-size: 1.05rem; }
  .figure { margin-bottom: 0.25rem; }
  .outcome { min-height: 14rem; padding-top: 1rem; justify-content: space-between; border-top: 1px solid var(--rule); }
  .other { width: 100%; margin: 0.25rem 0 -0.5rem; }
  .other, .outcome .plain { color: var(--jade); }
</style>
