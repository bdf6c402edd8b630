<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { Card, CardBill } from '../../api/resources';
  import Portions from '../../pay/Portions.svelte';
  import Sources from '../../pay/Sources.svelte';
  import { checkAllowed, checkBalance } from '../../pay/checks';
  import { type Source, amountOf, cardFee, fee, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { cardName } from '../../text/words';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';

  let { id }: { id: string } = $props();
  const card = query<Card>(() => `${session.account}/cards/${id}`);
  const bill = query<CardBill>(() => `${session.account}/cards/${id}/bill`);
  let typed = $state('');
  let source = $state.raw<Source>();
  const title = $derived(t('Repay a card', '信用卡还款'));

  async function repay(target: Card) {
    const [amount, funding] = [amountOf(typed), source?.card];
    const cost = funding && (await cardFee('repayment', amount)).fee;
    if (!funding) await checkBalance(amount);
    await checkAllowed(target.is_others ? 'others_card' : 'own_card', amount);
    const portion = amount.amount === bill.data?.amount.amount ? 'full' : amount.amount === bill.data?.minimum.amount ? 'minimum' : 'free';
    sheet.open({
      title, amount, facts: [to(cardName(target)), from({ card: funding }), fee(amount, cost)],
      authorized: { payee: target.name, amount },
      path: 'repayments', body: { payer_account: session.account, card: target.name, amount, portion, from_card: funding && idOf(funding.name), no_wait: funding && true },
      next: `/card/${id}`,
    });
  }
</script>

<Screen {title} back="/card/{id}">
  <Loaded query={card}>
    {#snippet children(target)}
      <div class="list"><Row icon="card" title={cardName(target)} note={bill.data && t(`Due on ${bill.data.due_date}`, `还款日 ${bill.data.due_date}`)} /></div>
      <Form verb={t('Continue', '下一步')} run={() => repay(target)}>
        <Portions full={bill.data?.amount} minimum={bill.data?.minimum} bind:typed />
        <Sources bind:source except={target.name} />
      </Form>
    {/snippet}
  </Loaded>
</Screen>
