<!-- The operator's exact totals, from an audit of all shards. -->
<script lang="ts">
  import { runAudit } from '../../actions/cluster';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { money } from '../../text/money';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';

  const audit = new Query(() => 'audit', runAudit);
  const title = $derived(t('All tenants, now', '全部租户的当前账目'));
  const headings = $derived([
    t('Currency', '币种'), t('#Balances', '#客户余额'), t('#In orders', '#订单内资金'), t('#In transit', '#在途'), t('#Suspense', '#挂账'),
    t('#Fees and interest', '#累计手续费与利息'), t('#Not paid out', '#未提取收入'),
  ]);
</script>

<Panel {title}>
  <Loaded query={audit}>
    {#snippet children({ sums })}
      <Table {title} {headings} rows={sums}>
        {#snippet row({ currency_code: currency, customers_minor, orders_minor, under_way_minor, suspense_minor, income })}
          <th scope="row">{currency}</th>
          {#each [customers_minor, orders_minor, under_way_minor, suspense_minor, income?.collected_minor, income?.payable_minor] as amount, index (index)}
            <td class="number">{money({ amount: amount ?? 0n, currency })}</td>
          {/each}
        {/snippet}
      </Table>
    {/snippet}
  </Loaded>
</Panel>
