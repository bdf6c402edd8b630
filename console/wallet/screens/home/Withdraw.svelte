<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Account } from '../../api/resources';
  import Sources from '../../pay/Sources.svelte';
  import { type Source, amountOf, cardFee, fee, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { cardName } from '../../text/words';
  import Amount from '../../ui/Amount.svelte';
  import Form from '../../ui/Form.svelte';
  import Screen from '../../ui/Screen.svelte';

  const account = query<Account>(() => session.account);
  const available = $derived(account.data && money(account.data.available));
  let typed = $state('');
  let target = $state.raw<Source>();
  const title = $derived(t('Withdraw', '提现'));

  async function run() {
    const [amount, card] = [amountOf(typed), target?.card];
    if (!card) return;
    sheet.open({
      title, amount, facts: [to(cardName(card)), from({}), fee(amount, (await cardFee('withdrawal', amount)).fee)],
      authorized: { payee: card.name, amount }, path: `${card.name}:withdraw`, body: { amount }, next: '/',
    });
  }
</script>

<Screen {title} back="/">
  <Form verb={t('Continue', '下一步')} {run} disabled={!target}>
    <Amount bind:value={typed} note={available && t(`${available} available. Any fee comes on top.`, `可用余额 ${available}，手续费另计。`)} />
    <Sources bind:source={target} title={t('To', '到账银行卡')} hasBalance={false} />
  </Form>
</Screen>
