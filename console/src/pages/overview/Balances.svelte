<script lang="ts">
  import { readBalances } from '../../api/overview';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { count } from '../../text/labels';
  import { money } from '../../text/money';
  import Name from '../../ui/Name.svelte';
  import Table from '../../ui/Table.svelte';
  import Totals from './Totals.svelte';

  const balances = new Query(() => 'balances', readBalances);
</script>

<Totals title={t('Balances', '余额')} note={t('The tenant’s open accounts, now.', '本租户未销户账户的当前余额。')} query={balances}>
  {#snippet part({ currency, count: accounts, posted, held, overdrawn, largest })}
    <p class="figure">{money({ amount: posted, currency })}</p>
    <dl class="facts">
      <dt>{t('Accounts', '账户数')}</dt><dd>{count(accounts)}</dd>
      <dt>{t('Held', '预授权占用')}</dt><dd>{money({ amount: held, currency })}</dd>
      {#if overdrawn}<dt>{t('Overdrawn', '已透支')}</dt><dd>{money({ amount: overdrawn, currency })}</dd>{/if}
    </dl>
    {#if largest.length}
      <Table title={t('Largest balances', '余额最高的账户')} rows={largest} headings={[t('Largest balances', '余额最高的账户'), t('#Posted', '#账面余额')]}>
        {#snippet row(account)}
          <th scope="row"><Name name={account.name} /></th>
          <td class="number">{money(account.posted)}</td>
        {/snippet}
      </Table>
    {/if}
  {/snippet}
</Totals>
