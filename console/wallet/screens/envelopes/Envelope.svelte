<!-- A red envelope: sealed until the customer opens it, and then with everybody's shares. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { Query, query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Envelope } from '../../api/resources';
  import { write } from '../../api/write';
  import { whereabouts } from '../../pay/whereabouts';
  import { addressOf } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { caught } from '../../text/problems';
  import Loaded from '../../ui/Loaded.svelte';
  import Message from '../../ui/Message.svelte';
  import Name from '../../ui/Name.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Share from '../../ui/Share.svelte';
  import Status from '../../ui/Status.svelte';
  import { failedFunding } from './funding';

  let { id }: { id: string } = $props();
  const POLL_MS = 3000;
  /** Each row reads a name, and a session's requests are limited. */
  const ROWS = 25;
  const envelope = query<Envelope>(() => `envelopes/${id}`, POLL_MS);
  const isOwnUnfunded = $derived(Boolean(envelope.data?.is_unfunded) && envelope.data?.sender_account === session.account);
  const failure = new Query(
    () => (isOwnUnfunded ? id : ''),
    async () => {
      const payment = envelope.data && (await failedFunding(envelope.data));
      return payment ? whereabouts(payment) : '';
    },
    POLL_MS,
  );
  const isNotSent = $derived(Boolean(envelope.data?.is_unfunded && (failure.data || envelope.data.state !== 'unpaid')));
  let isOpening = $state(false);
  let error = $state('');
  let rows = $state(ROWS);

  // A second claim gets the same share, so it need not be stored.
  async function open() {
    [isOpening, error] = [true, ''];
    try {
      await write(`envelopes/${id}:claim`, { receiver_account: session.account });
    } catch (thrown) {
      [isOpening, error] = [false, caught(thrown)];
      envelope.reload();
    }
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
    <Loaded query={envelope}>
      {#snippet children({ sender_account, greeting, state, shares, share_count, amount, split })}
        {const mine = $derived(shares.find(({ account }) => account === session.account))}
        {const isSender = $derived(sender_account === session.account)}
        {const isSealed = $derived(state === 'open' && !mine)}
        <section class={{ 'is-sealed': isSealed, 'is-tall': isSealed && !isSender }}>
          <h2><Name of={sender_account} /></h2>
          <p class="greeting"><bdi>{greeting}</bdi></p>
          {#if mine}
            <p class="figure">{money(mine.amount)}</p>
            <p>{t('Added to your balance', '已存入余额')}</p>
          {:else if isSealed}
            <button class={{ 'is-opening': isOpening }} disabled={isOpening} onclick={open}>{t('Open', '開')}</button>
          {:else}
            <p>{isSender && state === 'empty' ? t('Every share is taken.', '红包已被领完。') : ENDS[state]}</p>
          {/if}
        </section>
        {#if error && isSealed}<p class="error" role="alert"><Message text={error} /></p>{/if}
        {#if state !== 'unpaid' && (isSender || !isSealed)}
          <h2 class="heading">{t(`${shares.length} of ${share_count} opened, ${money(amount)} in all`, `已领取 ${shares.length}/${share_count} 个，共 ${money(amount)}`)}</h2>
          {#if shares.length}
            <div class="list">
              {#each shares.slice(0, rows) as share (share.account)}
                <Row icon="person" payee={share.account}>
                  {#if share.is_luckiest && split === 'lucky' && state !== 'open'}<span class="badge">{t('Luckiest', '手气最佳')}</span>{/if}
                  <span class="end">{money(share.amount)}</span>
                </Row>
              {/each}
            </div>
          {/if}
          {#if shares.length > rows}<button onclick={() => (rows += ROWS)}>{t('Show more', '显示更多')}</button>{/if}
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
  section h2 { font-size: 1.05rem; }
  .greeting { font-size: 1.35rem; }
  .figure { margin-top: 0.75rem; font-size: 3rem; animation: pop 0.35s ease-out; }
  .is-sealed { margin-bottom: 2.75rem; padding-bottom: 0; }
  .is-tall { padding-top: 16vh; }
  .is-tall button { margin-top: 22vh; }
  section button {
    width: 5.5rem; height: 5.5rem; margin: 1rem 0 -2.75rem; padding: 0; border-radius: 50%; background: var(--gold); color: #6b3410; font-size: 1.4rem;
    box-shadow: inset 0 0 0 4px #eec36a, 0 4px 14px #0003; opacity: 1;
  }
  .is-opening { animation: flip 0.7s linear infinite; }
  @keyframes flip { to { rotate: y 1turn; } }
  @keyframes pop { from { scale: 0.4; } }
</style>
