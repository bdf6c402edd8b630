<!-- The tenant's service orders. A new order has no customer yet, so the list is not filtered by the one on the page. -->
<script lang="ts">
  import { cancelOrder, completeOrder, confirmOrder, confirmReturn, createOrder } from '../../actions/score';
  import { scan } from '../../api/http';
  import type { Service, ServiceOrder } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { money } from '../../text/money';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Name from '../../ui/Name.svelte';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';

  const SERVICE_PAGES_MAX = 5;

  let { customer }: { customer: string } = $props();
  const title = $derived(t('Service orders', '服务订单'));
  const services = new Query(() => 'services', (path) => scan<Service>(path, SERVICE_PAGES_MAX));
  const offered = $derived(services.data?.rows.filter(({ stage }) => ['sandbox', 'gray', 'live'].includes(stage)) ?? []);
</script>

<Panel {title}>
  {#snippet tools()}<Act action={createOrder(offered)} disabled={!offered.length} />{/snippet}
  <Paged
    {title}
    path="service-orders"
    size={10}
    everyMs={2000}
    headings={[t('Order', '订单号'), t('Service', '服务'), t('Customer', '用户'), t('State', '状态'), t('Deposit or estimate', '押金或预估金额'), t('#Total', '#总额'), '']}
  >
    {#snippet row(order: ServiceOrder)}
      {const service = $derived(services.data?.rows.find(({ name }) => name === order.service))}
      <th scope="row">{order.out_order_no}</th>
      <td>{#if service?.title}{service.title}{:else}<Name name={order.merchant_account} />{/if}</td>
      <td><Name name={order.customer_account} /></td>
      <td><Badge value={order.state} /></td>
      <td>{money(order.risk_fund)} {#if order.confirm_time}<span class="note">{order.deposit_paid ? t('paid', '已付') : t('waived', '免押')}</span>{/if}</td>
      <td class="number">{order.total && money(order.total)}</td>
      <td class="number">
        {#if order.state === 'created'}<Act action={confirmOrder(order, customer)} text={t('Confirm', '确认')} />{/if}
        {#if order.state === 'confirmed'}<Act action={completeOrder(order)} text={t('Complete', '完结')} />{/if}
        {#if order.state === 'completed' && order.requested_return?.amount}<Act action={confirmReturn(order, order.requested_return)} text={t('Confirm return', '确认退货')} />{/if}
        {#if ['created', 'confirmed', 'completed'].includes(order.state)}<Act action={cancelOrder(order)} text={t('Cancel', '取消')} />{/if}
      </td>
    {/snippet}
  </Paged>
</Panel>
