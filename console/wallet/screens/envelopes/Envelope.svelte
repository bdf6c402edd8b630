<!-- A red envelope: sealed until the customer opens it, and with everybody's shares on request. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { isNameKnown } from '../../api/payees';
  import { whereabouts } from '../../pay/whereabouts';
  import { addressOf } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { caught } from '../../text/problems';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Message from '../../ui/Message.svelte';
  import Name from '../../ui/Name.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Share from '../../ui/Share.svelte';
  import Status from '../../ui/Status.svelte';
  import { failedFunding } from './funding';
  import ReportReceiver from './ReportReceiver.svelte';
  import { EnvelopeView, UNPAID_POLL_MS } from './view.svelte';

  let { id }: { id: string } = $props();
  /** Each row reads a name, and a session's requests are limited. */
  const ROWS = 10;
  const view = new EnvelopeView(untrack(() => id));
  const envelope = $derived(view.data);
  const isSender = $derived(envelope?.sender_account === session.account);
  const isOwnUnfunded = $derived(Boolean(envelope?.is_unfunded) && isSender);
  const failure = new Query(
    () => (isOwnUnfunded ? id : ''),
    async () => {
      const payment = envelope && (await failedFunding(envelope));
      return payment ? whereabouts(payment) : '';
    },
    UNPAID_POLL_MS,
  );
  const isNotSent = $derived(Boolean(envelope?.is_unfunded && (failure.data || envelope.state !== 'unpaid')));
  let isOpening = $state(false);
  let error = $state('');
  /** Names cost a call each, so none is read until the customer asks. */
  let asksForSender = $state(false);
  let rows = $state(0);

  async function open() {
    [isOpening, error] = [true, ''];
    try {
      await view.claim();
    } catch (thrown) {
      [isOpening, error] = [false, caught(thrown)];
    }
    if (rows) await view.read().catch(caught);
  }

  async function list() {
    await view.read();
    [rows, asksForSender] = [ROWS, true];
  }

  const ENDS: Record<string, string> = $derived({
    unpaid: t('It opens once it is paid for.', '付款完成后即可领取。'),
    empty: t('Too slow! Every share is taken.', '手慢了，红包已被领完。'),
    expired: t('This red envelope has expired.', '红包已过期。'),
  });
</script>

<Screen title={t('Red envelope', '红包')} back="/" tone={isNotSent ? undefined : 'red'}>
  {#if isNotSent}
    <div class="card" role="status"><Status tone="bad" title={t('This red envelope was not sent', '红包未发出')} text={failure.data || t('It was never paid for.', '该红包未完成付款。')} /></div>
    {#if isOwnUnfunded}<a class="button festive" href="#/envelopes">{t('Send another', '重新发红包')}</a>{/if}
  {:else}
    <Loaded query={view.query}>
      {#snippet children(read)}
        {const { sender_account, greeting, state, shares, share_count, amount, split } = $derived(envelope ?? read)}
        {const mine = $derived(view.shareIn(envelope))}
        {const isSealed = $derived(state === 'open' && !mine)}
        <section class={{ 'is-sealed': isSealed, 'is-tall': isSealed && !isSender }}>
          {#if isSender}
            <h2>{t('Your red envelope', '我的红包')}</h2>
          {:else if asksForSender || isNameKnown(sender_account)}
            <h2><Name of={sender_account} /></h2>
          {:else}
            <button class="sender" onclick={() => (asksForSender = true)}>{t('Who sent it?', '查看发送人')}</button>
          {/if}
          <p class="greeting"><bdi>{greeting}</bdi></p>
          {#if mine}
            <p class="figure">{money(mine.amount)}</p>
            <p>{t('Added to your balance', '已存入余额')}</p>
          {:else if isSealed}
            <button class={['seal', isOpening && 'is-opening']} disabled={isOpening} onclick={open}>{t('Open', '開')}</button>
          {:else}
            <p>{isSender && state === 'empty' ? t('Every share is taken.', '红包已被领完。') : ENDS[state]}</p>
          {/if}
        </section>
        {#if error && isSealed}<p class="error" role="alert"><Message text={error} /></p>{/if}
        {#if state !== 'unpaid' && (isSender || !isSealed)}
          {#if isSender || rows}
            <h2 class="heading">{t(`${shares.length} of ${share_count} opened, ${money(amount)} in all`, `已领取 ${shares.length}/${share_count} 个，共 ${money(amount)}`)}</h2>
          {/if}
          <div class="list">
            {#each shares.slice(0, rows) as share (share.account)}
              <Row icon="person" title={t('You', '我')} payee={share === mine ? undefined : share.account}>
                {#if share.is_luckiest && split === 'lucky' && state !== 'open'}<span class="badge">{t('Luckiest', '手气最佳')}</span>{/if}
                <span class="end">{money(share.amount)}</span>
              </Row>
            {/each}
          </div>
          {#if !rows && (shares.length || !isSender)}
            <Form verb={t('See everyone’s shares', '看看大家的手气')} look="" run={list} />
          {:else if shares.length > rows}
            <button onclick={() => (rows += ROWS)}>{t('Show more', '显示更多')}</button>
          {/if}
          {const others = $derived(shares.slice(0, rows).filter((share) => share !== mine).map(({ account }) => account))}
          {#if isSender && others.length}<ReportReceiver envelope="envelopes/{id}" receivers={others} />{/if}
        {/if}
        {#if isSender && state === 'open'}
          <div class="card stack"><Share address={addressOf(`/envelope/${id}`)} title={t('QR code of the envelope', '红包二维码')} /></div>
        {/if}
      {/snippet}
    </Loaded>
  {/if}
</Screen>

<style>
  section {
    display: grid; justify-items: center; gap: 0.25rem; margin: -1px -1rem 0; padding: 0.5rem 1.5rem 2.5rem; border-bottom: 3px solid var(--gold);
    border-radius: 0 0 50% 50% / 0 0 3rem 3rem; background: var(--red); color: #fff1cf; text-align: center;
  }
  section h2 { font-size: 1.05rem; line-height: 2.25rem; }
  .sender { min-height: 2.25rem; border-radius: 2rem; background: #0002; color: inherit; font-size: 0.9rem; }
  .greeting { margin-top: 0.25rem; font-size: 1.35rem; }
  .figure { margin-top: 0.75rem; font-size: 3rem; animation: pop 0.35s ease-out; }
  .is-sealed { margin-bottom: 2.75rem; padding-bottom: 0; }
  .is-tall { padding-top: 16vh; }
  .is-tall .seal { margin-top: 22vh; }
  .seal {
    width: 5.5rem; height: 5.5rem; margin: 1rem 0 -2.75rem; padding: 0; border-radius: 50%; background: var(--gold); color: #6b3410; font-size: 1.4rem;
    box-shadow: inset 0 0 0 4px #eec36a, 0 4px 14px #0003; opacity: 1;
  }
  .is-opening { animation: flip 0.7s linear infinite; }
  @keyframes flip { to { rotate: y 1turn; } }
  @keyframes pop { from { scale: 0.4; } }
</style>
