<!-- The progress of a repayment, a top-up, a withdrawal or a payment by card. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { Query, query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Repayment } from '../../api/resources';
  import Receipt from '../../pay/Receipt.svelte';
  import type { Fact } from '../../pay/confirmation';
  import { fee } from '../../pay/facts';
  import { cardName, word } from '../../text/words';
  import Facts from '../../ui/Facts.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Reference from '../../ui/Reference.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { cardsOf } from './cardsOf';

  let { id }: { id: string } = $props();
  const POLL_MS = 3000;
  const order = query<Repayment>(() => `repayments/${id}`, POLL_MS);
  const cards = new Query(() => order.data?.pay_time ?? '', async () => order.data && cardsOf(order.data));

  function factsOf({ state, amount, fee: cost, value_date }: Repayment): Fact[] {
    const names = cards.data && (cards.data.map(cardName).join(t(', ', '、')) || t('No longer in your wallet', '已不在卡包中'));
    return [
      [t('Card', '银行卡'), names ?? ''],
      state === 'refunded' ? [t('Fee', '手续费'), t('Not charged', '未收取')] : fee(amount, cost),
      [t('Counts on', '入账日'), value_date ?? ''],
    ];
  }
</script>

<Screen title={order.data ? word(order.data.kind) : t('Progress', '交易进度')} back="/bills">
  <Loaded query={order}>
    {#snippet children(repayment)}
      <div class="card stack">
        <p class="figure center">{money(repayment.amount)}</p>
        <Receipt posted={{ resource: repayment.name, repayment }} />
      </div>
      <div class="card"><Facts facts={factsOf(repayment)} /></div>
      <Reference of={id} />
    {/snippet}
  </Loaded>
</Screen>
