<!-- A month of the balance, as totals, a chart and a list. -->
<script lang="ts">
  import { get, scan, withQuery } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { Query, query } from '../../../src/state/query.svelte';
  import { decimal, money, sum } from '../../../src/text/money';
  import { date, monthOf, plusDays } from '../../../src/text/time';
  import Chart from '../../../src/ui/Chart.svelte';
  import type { Clock, Money, Posting, Summary } from '../../api/resources';
  import { session } from '../../state/session.svelte';
  import Icon from '../../ui/Icon.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import PostingRow from './PostingRow.svelte';

  const [PAGES_MAX, ROWS] = [3, 25];
  const clock = query<Clock>(() => 'clock');
  const current = $derived(clock.data ? date(clock.data.time).slice(0, 7) : '');
  let month = $derived(current);
  let rows = $state(ROWS);

  const bill = new Query(
    () => month,
    async (shown) => {
      const { days, ...bounds } = monthOf(shown);
      const [summary, postings] = await Promise.all([
        get<Summary>(withQuery(`${session.account}/summary`, bounds)),
        scan<Posting>(withQuery(`${session.account}/postings`, bounds), PAGES_MAX),
      ]);
      return { days, summary, postings };
    },
  );

  const total = (all: { amount: Money }[]) => sum(all.map(({ amount }) => amount), session.currency);
  const short = (value: number) => value.toLocaleString('en-US', { notation: 'compact' });

  function turn(days: number) {
    [month, rows] = [plusDays(`${month}-15`, days).slice(0, 7), ROWS];
  }
</script>

<Screen title={t('Bills', '账单')}>
  {#snippet end()}
    <button class="plain" aria-label={t('Previous month', '上个月')} disabled={!month} onclick={() => turn(-30)}><Icon name="back" /></button>
    <b>{month}</b>
    <button class="plain" aria-label={t('Next month', '下个月')} disabled={month >= current} onclick={() => turn(30)}><Icon name="next" /></button>
  {/snippet}
  <Loaded query={bill}>
    {#snippet children({ days, summary, postings })}
      {const spent = $derived(days.map((day) => total(postings.rows.filter(({ side, post_time }) => side === 'debit' && date(post_time) === day))))}
      {const onCredit = $derived(total((summary.credit ?? []).filter(({ kind }) => kind === 'purchase')))}
      <div class="card stack">
        <div class="totals">
          <p><small>{t('Out', '支出')}</small>{money(total(summary.lines.filter(({ side }) => side === 'debit')))}</p>
          <p class="in"><small>{t('In', '收入')}</small>{money(total(summary.lines.filter(({ side }) => side === 'credit')))}</p>
        </div>
        <Chart
          title={t('Spending by day', '每日支出')} shape="bars" height={130} format={short} series={[spent.map((amount) => Number(decimal(amount)))]}
          ticks={[days[0], days[14], days.at(-1)].map((day) => day?.slice(5) ?? '')} captions={spent.map((amount, day) => `${days[day]} ${money(amount)}`)}
        />
      </div>
      {#if postings.isCut}<p class="warning">{t('The chart and the list have only the latest 3,000 lines.', '图表和列表仅含最近 3,000 笔。')}</p>{/if}
      {#if onCredit.amount}<div class="list"><Row icon="credit" title={t('Also spent on credit', '另有信用消费')} end={money(onCredit)} href="/credit" /></div>{/if}
      <div class="list">
        {#each postings.rows.slice(0, rows) as posting, index (index)}<PostingRow {posting} />{:else}<p class="empty">{t('Nothing in this month.', '本月暂无交易。')}</p>{/each}
      </div>
      {#if postings.rows.length > rows}<button onclick={() => (rows += ROWS)}>{t('Show more', '显示更多')}</button>{/if}
    {/snippet}
  </Loaded>
</Screen>

<style>
  .totals { display: flex; flex-wrap: wrap; gap: 0.5rem; font-size: 1.4rem; font-weight: 700; white-space: nowrap; }
  .totals p { flex: 1; }
  .in { color: var(--jade); }
</style>
