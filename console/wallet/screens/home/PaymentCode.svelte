<!-- The code that a merchant scans. It pays without the password, so it needs a standing authorization. -->
<script lang="ts">
  import { post } from '../../../src/api/http';
  import QrCode from '../../../src/pages/envelopes/QrCode.svelte';
  import { t } from '../../../src/state/preferences.svelte';
  import { Query, query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Security } from '../../api/resources';
  import { amountOf, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import NewPostings from './NewPostings.svelte';

  /** A code lasts for a minute. */
  const RENEW_MS = 30_000;
  const protection = query<Security['protection']>(() => `${session.account}/protection`);
  const mandate = $derived(protection.data?.standing_authorizations.find(({ scope, credit_line }) => scope === 'payment_code' && !credit_line));
  const code = new Query(() => (mandate ? `${session.account}:create-payment-code` : ''), (path) => post<{ code: string }>(path, {}), RENEW_MS);

  let each = $state('200');
  let daily = $state('500');

  function allow() {
    const body = { scope: 'payment_code', payment_max: amountOf(each), day_max: amountOf(daily) };
    sheet.open({
      title: t('Turn on the payment code', '开通付款码'),
      facts: [to(t('Merchants who scan your code', '扫描你付款码的商户')), from({}), [t('Each payment', '单笔限额'), money(body.payment_max)], [t('Each day', '每日限额'), money(body.day_max)]],
      path: `${session.account}/standing-authorizations`, body, password: 'only',
    });
  }
</script>

<Screen title={t('Payment code', '付款码')} back="/">
  <Loaded query={protection}>
    {#if mandate}
      <div class="card stack center">
        <p>{t('Show this to the cashier only.', '请仅向收银员出示。')}</p>
        <Loaded query={code}>
          {#snippet children(current)}<div class="qr"><QrCode text={current.code} title={t('Payment code', '付款码')} /></div>{/snippet}
        </Loaded>
        <p class="note">{t('Each code pays once, from your balance.', '从余额支付，每个码仅可使用一次，自动刷新。')}</p>
        <button onclick={() => code.reload()}>{t('New code', '刷新')}</button>
      </div>
      <NewPostings />
      <div class="list"><Row title={t('Largest payment', '单笔限额')} end={mandate.payment_max && money(mandate.payment_max)} href="/mandates" /></div>
    {:else}
      <Form verb={t('Turn on', '开通')} run={allow}>
        <div class="card stack">
          <p>{t('A merchant who scans your code is paid without your password, up to these limits. You can revoke this at any time.', '商户扫描付款码即可在以下限额内免密扣款，可随时关闭。')}</p>
          <label>{t('Each payment', '单笔限额')}<input bind:value={each} inputmode="decimal" required /></label>
          <label>{t('Each day', '每日限额')}<input bind:value={daily} inputmode="decimal" required /></label>
        </div>
      </Form>
    {/if}
  </Loaded>
</Screen>
