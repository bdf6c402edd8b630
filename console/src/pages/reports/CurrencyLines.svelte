<!-- The trial balance of one currency. -->
<script lang="ts" module>
  import type { Money } from '../../api/resources';

  interface Turnover { debits: Money; credits: Money }
  interface Line extends Turnover { kind: string; group?: string; accounts: number; opening_balance: Money; closing_balance: Money }
  export interface Section extends Turnover { currency_code: string; lines: Line[]; debit_balances: Money; credit_balances: Money; is_balanced: boolean }
</script>

<script lang="ts">
  import { t } from '../../state/preferences.svelte';
  import { money } from '../../text/money';
  import Badge from '../../ui/Badge.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Sliced from '../../ui/Sliced.svelte';

  let { section, key }: { section: Section; key: string } = $props();

  const names = $derived<Record<string, string>>({
    wallet: t('Wallets', '钱包'),
    overdraft: t('Overdraft accounts', '透支账户'),
    external: t('External accounts', '外部账户'),
    opening: t('Opening balances', '开户余额'),
    in_transit: t('In transit', '在途资金'),
    bank: t('Banks', '银行往来'),
    envelope: t('Red envelopes', '红包往来'),
    offer: t('Offers', '待收款往来'),
    charge: t('Charges', '收款往来'),
    service_order: t('Service orders', '服务订单往来'),
    credit_line: t('Credit lines', '信用额度往来'),
    unclaimed: t('Unclaimed money', '待领资金'),
    operator: t('Operator', '运营方往来'),
    other_tenants: t('Other tenants', '其他租户往来'),
  });
  const headings = $derived([
    t('Line', '科目'), t('#Accounts', '#账户数'), t('#Opening', '#期初余额'), t('#Debits', '#借方发生额'), t('#Credits', '#贷方发生额'),
    t('#Debit balance', '#期末借方余额'), t('#Credit balance', '#期末贷方余额'),
  ]);

  const sides = ({ amount, currency }: Money) => (amount < 0n ? [money({ amount: -amount, currency }), ''] : ['', money({ amount, currency })]);
  const rows = $derived([
    ...section.lines.map((line) => ({
      name: line.group === undefined ? (names[line.kind] ?? line.kind) : `${key}=${line.group}`,
      cells: [String(line.accounts || ''), ...[line.opening_balance, line.debits, line.credits].map(money), ...sides(line.closing_balance)],
      total: false,
    })),
    { name: t('Total', '合计'), cells: ['', '', ...[section.debits, section.credits, section.debit_balances, section.credit_balances].map(money)], total: true },
  ]);
</script>

<Panel title={section.currency_code}>
  {#snippet tools()}
    <Badge tone={section.is_balanced ? 'good' : 'bad'} text={section.is_balanced ? t('Balanced', '借贷平衡') : t('Not balanced', '借贷不平')} />
  {/snippet}
  <Sliced title={section.currency_code} {headings} {rows} size={100}>
    {#snippet row({ name, cells, total })}
      <th scope="row" class={{ total }}>{name}</th>
      {#each cells as cell, index (index)}<td class={['number', { total }]}>{cell}</td>{/each}
    {/snippet}
  </Sliced>
</Panel>

<style>
  th { min-width: 9rem; white-space: normal; overflow-wrap: anywhere; }
  .total { font-weight: 700; }
</style>
