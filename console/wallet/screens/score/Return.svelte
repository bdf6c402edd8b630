<!-- Asks to return the goods of a pay-later order. Only the merchant's confirmation lowers the total. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { decimal, money } from '../../../src/text/money';
  import type { ServiceOrder } from '../../api/resources';
  import { write } from '../../api/write';
  import { amountOf } from '../../pay/facts';
  import { replace } from '../../state/route.svelte';
  import { Mistake } from '../../text/problems';
  import Amount from '../../ui/Amount.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';

  let { id }: { id: string } = $props();
  const order = query<ServiceOrder>(() => `service-orders/${id}`);
  let typed = $derived(order.data?.total ? decimal(order.data.total) : '');

  async function ask({ name, total }: ServiceOrder) {
    const { amount } = amountOf(typed);
    if (total && amount > total.amount) throw new Mistake(t(`You can return at most ${money(total)}.`, `最多可退 ${money(total)}。`));
    await write(`${name}:return`, { amount_minor: amount });
    replace(`/order/${id}`);
  }
</script>

<Screen title={t('Return the goods', '申请退货')} back="/order/{id}">
  <Loaded query={order}>
    {#snippet children(current)}
      <div class="list">
        <Row icon="shop" payee={current.merchant_account} note={current.out_order_no} />
        {#each current.items as { name, amount_minor: amount }, index (index)}<Row title={name} end={money({ ...current.risk_fund, amount })} />{/each}
      </div>
      <Form verb={t('Ask for the return', '提交退货申请')} run={() => ask(current)}>
        <Amount bind:value={typed} title={t('Value of the goods', '退货金额')} note={t('You can ask once, and need no reason.', '无需理由，每笔订单只能申请一次。')} />
        <p class="warning">
          {t('Send the goods to the merchant. Collection waits up to 7 more days, and then takes whatever the merchant has not confirmed as returned.', '请将商品退还商户。扣款最多顺延 7 天，届时商户未确认退货的部分仍会扣款。')}
        </p>
      </Form>
    {/snippet}
  </Loaded>
</Screen>
