<script lang="ts">
  import { get } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { decimal, money } from '../../../src/text/money';
  import type { Account } from '../../api/resources';
  import Sources from '../../pay/Sources.svelte';
  import { checkAllowed, checkBalance } from '../../pay/checks';
  import { type Source, amountOf, cardFee, fee, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { Mistake } from '../../text/problems';
  import { cardName } from '../../text/words';
  import Amount from '../../ui/Amount.svelte';
  import Form from '../../ui/Form.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { withdrawable } from './withdrawable';

  const account = query<Account>(() => session.account);
  const available = $derived(account.data && money(account.data.available));
  let typed = $state('');
  let target = $state.raw<Source>();
  const title = $derived(t('Withdraw', '提现'));

  async function run() {
    const [amount, card] = [amountOf(typed), target?.card];
    if (!card) return;
    const cost = (await cardFee('withdrawal', amount)).fee;
    await checkBalance(amount, cost);
    await checkAllowed('own_card', amount);
    sheet.open({
      title, amount, facts: [to(cardName(card)), from({}), fee(amount, cost)],
      authorized: { payee: card.name, amount }, path: `${card.name}:withdraw`, body: { amount }, next: '/',
    });
  }

  async function withdrawAll() {
    const all = await withdrawable((await get<Account>(session.account)).available);
    if (!all.amount) throw new Mistake(t('Your balance does not cover the fee.', '余额不足以支付手续费。'));
    typed = decimal(all);
    await run();
  }
</script>

<Screen {title} back="/">
  <Form verb={t('Continue', '下一步')} {run} disabled={!target}>
    <Amount bind:value={typed} note={available && t(`${available} available. Any fee comes on top.`, `可用余额 ${available}，手续费另计。`)} />
    <Sources bind:source={target} title={t('To', '到账银行卡')} hasBalance={false} />
  </Form>
  <Form verb={t('Withdraw all', '全部提现')} look="" run={withdrawAll} disabled={!target || !account.data?.available.amount} />
</Screen>
