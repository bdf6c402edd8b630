<!-- Sends a red envelope, and lists those that were sent. -->
<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Envelope, Money, Page } from '../../api/resources';
  import { newKey } from '../../../src/api/clock';
  import Sources from '../../pay/Sources.svelte';
  import { checkAllowed, checkBalance, checkCardCap } from '../../pay/checks';
  import { type Source, amountOf, fee, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { Mistake } from '../../text/problems';
  import Amount from '../../ui/Amount.svelte';
  import Form from '../../ui/Form.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';

  const SHARE_MAX = 20_000n;
  const created = query<Page<Envelope>>(() => `envelopes?account=${session.account}&limit=20`);
  const sent = $derived(created.data?.data.filter(({ is_unfunded }) => !is_unfunded) ?? []);
  const usual = $derived(t('Best wishes!', '恭喜发财，大吉大利'));
  let typed = $state('');
  let count = $state(3);
  let split = $state('lucky');
  let greeting = $state('');
  let source = $state.raw<Source>();
  let balance = $state.raw<Money>();

  async function run() {
    const [amount, key] = [amountOf(typed), newKey()];
    if (amount.amount < count || amount.amount > SHARE_MAX * BigInt(count)) {
      const [least, most] = [1n, SHARE_MAX].map((minor) => money({ ...amount, amount: minor }));
      throw new Mistake(t(`Each share must be ${least} to ${most}.`, `单个红包须在 ${least} 至 ${most} 之间。`));
    }
    if (source?.card) await checkCardCap(amount);
    // The balance on the screen is read again only before it refuses a send.
    else if (!balance || balance.amount < amount.amount) await checkBalance(amount);
    await checkAllowed('payment', amount);
    sheet.open({
      title: t('Red envelope', '发红包'), amount, key,
      facts: [to(t('Whoever opens the link', '打开链接的人'), t(`Shares: ${count}`, `共 ${count} 个`)), from(source ?? {}), fee(amount)],
      authorized: { amount, kind: 'envelope', order_key: key },
      path: 'envelopes',
      body: { sender_account: session.account, amount, share_count: count, split, greeting: greeting || usual, from_card: source?.card?.name, no_wait: source?.card && true },
      next: '/envelope/{id}', skipsReceipt: true,
    });
  }
</script>

<Screen title={t('Red envelopes', '红包')} back="/">
  <Form verb={t('Put the money in', '塞钱进红包')} look="festive" {run}>
    <Amount bind:value={typed} title={t('Total', '总金额')} note={t('What is left after 24 hours comes back to you.', '24 小时内未领取的金额将退回。')} />
    <div class="card stack">
      <div class="pair">
        <label>{t('Shares', '红包个数')}<input type="number" bind:value={count} min="1" max="100" required /></label>
        <label>
          {t('Split', '类型')}
          <select bind:value={split}><option value="lucky">{t('By luck', '拼手气红包')}</option><option value="even">{t('Evenly', '普通红包')}</option></select>
        </label>
      </div>
      <label>{t('Greeting', '祝福语')}<input bind:value={greeting} placeholder={usual} maxlength="64" /></label>
    </div>
    <Sources bind:source bind:balance />
  </Form>
  {#if sent.length}
    <h2 class="heading">{t('Sent', '我发出的')}</h2>
    <div class="list">
      {#each sent as { name, greeting: title, amount, shares, share_count } (name)}
        {const taken = $derived(`${shares.length}/${share_count}`)}
        <Row icon="envelope" title={title ?? usual} note={t(`${taken} opened`, `已领取 ${taken}`)} end={money(amount)} href="/envelope/{idOf(name)}" />
      {/each}
    </div>
  {/if}
</Screen>
