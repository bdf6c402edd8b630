<script lang="ts">
  import { get, withQuery } from '../../api/http';
  import type { Account, Money, Summary } from '../../api/resources';
  import { preferences, t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { decimal, money, sum } from '../../text/money';
  import { date, monthOf, plusDays, timeOn } from '../../text/time';
  import Chart from '../../ui/Chart.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { account, today }: { account: Account; today: string } = $props();
  let month = $derived(today.slice(0, 7));
  const { days, since, until } = $derived(monthOf(month));
  const opened = $derived(date(account.create_time));

  async function closingBalance(day: string): Promise<Money | undefined> {
    if (day < opened || day > today) return undefined;
    const at = day === today ? '' : timeOn(day, '23:59:59.999');
    return (await get<{ balance: Money }>(withQuery(`${account.name}/balance`, { at }))).balance;
  }

  const balances = new Query(() => `${account.name} ${month}`, () => Promise.all(days.map(closingBalance)));
  // A summary reads every posting of the month, so it gets the longest deadline.
  const summary = new Query(() => withQuery(`${account.name}/summary`, { since, until }), (path) => get<Summary>(path, { 'Grpc-Timeout': '60S' }));

  const total = ({ lines, closing }: Summary, side: string) =>
    money(sum(lines.filter((line) => line.side === side).map((line) => line.amount), closing.currency));
  const compact = (value: number) => value.toLocaleString(preferences.isChinese ? 'zh-CN' : 'en-US', { notation: 'compact' });
  const turn = (by: number) => (month = plusDays(`${month}-15`, 30 * by).slice(0, 7));
</script>

<Panel title={t(`Closing balances in ${month}`, `${month} 日终余额`)}>
  {#snippet tools()}
    <button class="small" aria-label={t('Previous month', '上个月')} disabled={month <= opened.slice(0, 7)} onclick={() => turn(-1)}>←</button>
    <button class="small" aria-label={t('Next month', '下个月')} disabled={month >= today.slice(0, 7)} onclick={() => turn(1)}>→</button>
  {/snippet}
  <Loaded query={balances}>
    {#snippet children(values)}
      <Chart
        title={t('The balance at the end of each day', '每日日终余额')}
        shape="bars"
        series={[values.map((value) => value && Number(decimal(value)))]}
        captions={values.map((value, index) => (value ? `${days[index]}: ${money(value)}` : ''))}
        ticks={[`${month}-01`, days.at(-1) ?? '']}
        format={compact}
      />
    {/snippet}
  </Loaded>
  <Loaded query={summary}>
    {#snippet children(totals)}
      <p class="row apart">
        <span><span class="muted">{t('In', '收入')}</span> {total(totals, 'credit')}</span>
        <span><span class="muted">{t('Out', '支出')}</span> {total(totals, 'debit')}</span>
      </p>
    {/snippet}
  </Loaded>
</Panel>
