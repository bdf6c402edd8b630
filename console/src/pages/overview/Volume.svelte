<script lang="ts">
  import { readVolume } from '../../api/overview';
  import { preferences, t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { count, label } from '../../text/labels';
  import { decimal, money } from '../../text/money';
  import Chart from '../../ui/Chart.svelte';
  import Table from '../../ui/Table.svelte';
  import Totals from './Totals.svelte';

  let { days }: { days: string[] } = $props();
  const volume = new Query(() => days[0] ?? '', readVolume);
  const compact = (value: number) => value.toLocaleString(preferences.isChinese ? 'zh-CN' : 'en-US', { notation: 'compact' });
</script>

<Totals title={t('Volume', '交易量')} note={t('What the tenant’s accounts paid from their balances.', '本租户账户以余额支付的款项。')} query={volume}>
  {#snippet part({ currency, all, byKind, byDay })}
    {const daily = $derived(days.map((day) => ({ amount: byDay.get(day)?.amount ?? 0n, currency })))}
    <p class="row"><span class="figure">{money({ amount: all.amount, currency })}</span> <span class="muted">{t(`Payments: ${count(all.count)}`, `共 ${count(all.count)} 笔`)}</span></p>
    <div class="columns">
      {#if days.length > 1}
        <Chart
          title={t('The volume of each day', '每日交易量')}
          shape="bars"
          series={[daily.map((value) => Number(decimal(value)))]}
          captions={daily.map((value, index) => `${days[index]}: ${money(value)}`)}
          ticks={[days[0] ?? '', days.at(-1) ?? '']}
          format={compact}
        />
      {/if}
      <Table title={t('Volume by kind', '各类型交易量')} rows={[...byKind]} headings={[t('Kind', '类型'), t('#Payments', '#笔数'), t('#Amount', '#金额')]}>
        {#snippet row([kind, tally])}
          <th scope="row">{label(kind)}</th>
          <td class="number">{count(tally.count)}</td>
          <td class="number">{money({ amount: tally.amount, currency })}</td>
        {/snippet}
      </Table>
    </div>
  {/snippet}
</Totals>
