<!-- A charge's page. With only the link's token it shows the charge and waits; with a session it pays. -->
<script lang="ts">
  import { get } from '../../../src/api/http';
  import QrCode from '../../../src/pages/envelopes/QrCode.svelte';
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { time, zone } from '../../../src/text/time';
  import { describe } from '../../api/payees';
  import type { Checkout } from '../../api/resources';
  import Plans from '../../pay/Plans.svelte';
  import Sources from '../../pay/Sources.svelte';
  import type { Fact } from '../../pay/confirmation';
  import type { Source } from '../../pay/facts';
  import { FAILURES, follow } from '../../pay/follow';
  import { offer } from '../../pay/offer.svelte';
  import { purchase } from '../../pay/purchase';
  import { sheet } from '../../pay/sheet.svelte';
  import { addressOf, linkOf, route } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import Facts from '../../ui/Facts.svelte';
  import Form from '../../ui/Form.svelte';
  import Icon from '../../ui/Icon.svelte';
  import Language from '../../ui/Language.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Status from '../../ui/Status.svelte';
  import SignIn from '../SignIn.svelte';

  let { id, billFacts }: { id: string; billFacts?: Fact[] } = $props();

  const POLL_MS = 1500;
  /** Long enough to read that it is paid. */
  const RETURN_MS = 1500;

  const link = $derived(linkOf(id));
  let source = $state.raw<Source>();
  let periods = $state(0);
  let wasUnpaid = $state(false);
  let ended: Checkout | undefined;

  // A session's token, if there is one, takes the place of the link's.
  const checkout = new Query(
    () => `charges/${id}/checkout`,
    async (path) => {
      const current = ended ?? (await get<Checkout>(path, { Authorization: `Bearer ${link}` }));
      if (current.state === 'unpaid') wasUnpaid = true;
      else ended = current;
      return current;
    },
    POLL_MS,
  );

  const shop = $derived(/^https?:/.test(checkout.data?.return_url ?? '') ? checkout.data?.return_url : undefined);
  const isReturning = $derived(link && shop && offer.stage === 'none' && checkout.data?.state === 'paid' && (session.account ? checkout.data.is_paid_by_caller : wasUnpaid));
  $effect(() => {
    if (!isReturning || !shop || sheet.shown) return;
    const timer = setTimeout((address: string) => location.replace(address), RETURN_MS, shop);
    return () => clearTimeout(timer);
  });

  // The charge stays unpaid while a card's bank is asked, and must not be offered again meanwhile.
  const item = $derived(`wallet.card-payment.${session.account}.${id}`);
  let byCard = $derived(sessionStorage.getItem(item) ?? '');
  $effect(() => {
    const { name, payee } = sheet.posted?.repayment ?? {};
    if (name && payee === `charges/${id}`) sessionStorage.setItem(item, (byCard = name));
  });
  const cardPayment = follow(() => byCard);
  const awaitsBank = $derived(byCard && !FAILURES.includes(cardPayment.data?.state ?? ''));

  function factsOf({ memo, out_trade_no, state, expire_time }: Checkout): Fact[] {
    return [
      [t('For', '商品'), memo ?? ''],
      [t('Order', '商户单号'), out_trade_no ?? ''],
      [t('Pay by', '支付截止'), state === 'unpaid' && !billFacts ? `${time(expire_time).slice(0, 16)} ${zone()}` : ''],
      ...(billFacts ?? []),
    ];
  }

  async function pay({ charge, merchant, amount }: Checkout) {
    // The prefix makes the limits on scanned codes apply.
    sheet.open(await purchase(route.options.scanned ? `paycore:${charge}` : charge, merchant, amount, source ?? {}, periods));
  }
</script>

<Screen title={billFacts ? t('Household bill', '缴费账单') : t('Checkout', '收银台')} back={billFacts ? '/household' : session.account ? '/' : undefined}>
  {#snippet end()}<Language />{/snippet}
  <Loaded query={checkout}>
    {#snippet children(current)}
      {const merchant = $derived(describe(current.merchant))}
      <div class="card">
        <div class="merchant center">
          <span class="disc"><Icon name="shop" /></span>
          <h2><bdi>{merchant.name}</bdi><small>{merchant.id}</small></h2>
          <p class="figure">{money(current.amount)}</p>
        </div>
        <Facts facts={factsOf(current)} />
      </div>
      {#if current.state !== 'unpaid'}
        <div class="card" role="status">
          {#if current.state === 'closed' && billFacts}
            <Status tone="warn" title={t('This bill is closed', '账单已关闭')} text={t('It cannot be paid here. Ask the biller whether you still owe it.', '已无法在此缴纳，是否仍需缴费请咨询缴费单位。')} />
          {:else if current.state === 'closed'}
            <Status tone="bad" title={t('This order is closed', '订单已关闭')} text={t('It has expired, or the merchant has cancelled it.', '订单已过期，或已被商户取消。')} />
          {:else if session.account && !current.is_paid_by_caller}
            <Status tone="warn" title={t('Someone else has paid this order', '订单已由他人支付')} text={t('You do not need to pay.', '无需再次支付。')} />
          {:else}
            <Status tone="good" title={t('Paid', '支付成功')} text={isReturning ? t('Returning to the merchant…', '正在返回商户…') : undefined} />
          {/if}
        </div>
        {#if shop}<a class="button primary" href={shop} rel="noreferrer">{t('Return to the merchant', '返回商户')}</a>{/if}
      {:else if awaitsBank}
        <div class="card" role="status"><Status tone="busy" title={t('Waiting for your bank', '等待银行扣款')} text={t('Do not pay again.', '请勿重复支付。')} /></div>
      {:else if session.account}
        <Form look="primary pinned" verb={t(`Pay ${money(current.amount)}`, `支付 ${money(current.amount)}`)} run={() => pay(current)}>
          <Sources bind:source hasCredit />
          {#if source?.line}<Plans line={source.line} operation="pay" amount={current.amount} bind:periods />{/if}
        </Form>
      {:else}
        <div class="card qr">
          <QrCode text={addressOf(`/checkout/${id}?link=${link}`)} title={t('QR code of this checkout', '收银台二维码')} />
          <p class="note">{t('Scan with your phone to pay', '用手机扫码支付')}</p>
        </div>
        <SignIn />
      {/if}
    {/snippet}
  </Loaded>
</Screen>

<style>
  .merchant { display: grid; justify-items: center; gap: 0.3rem; }
  h2 { font-size: 1.05rem; }
</style>
