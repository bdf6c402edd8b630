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
  import { isOwnMoney, isPassing } from './postings';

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
  const onSide = (all: Posting[], wanted: string) => all.filter(({ side }) => side === wanted);
  const onCredit = ({ credit = [] }: Summary, wanted: string) => total(credit.filter(({ kind }) => kind === wanted));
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
      {const counted = $derived(postings.rows.filter((posting) => !isOwnMoney(posting)))}
      {const moved = $derived(postings.rows.filter((posting) => isOwnMoney(posting) && !isPassing(posting)))}
      {const debits = $derived(onSide(counted, 'debit'))}
      {const spent = $derived(days.map((day) => total(debits.filter(({ post_time }) => date(post_time) === day))))}
      {const bought = $derived(onCredit(summary, 'purchase'))}
      {const refunded = $derived(onCredit(summary, 'refund'))}
      <div class="card stack">
        <div class="totals">
          <p><small>{t('Spending', '支出')}</small>{money(total(debits))}</p>
          <p class="in"><small>{t('Income', '收入')}</small>{money(total(onSide(counted, 'credit')))}</p>
        </div>
        <Chart
          title={t('Spending by day', '每日支出')} shape="bars" height={130} format={short} series={[spent.map((amount) => Number(decimal(amount)))]}
          ticks={[days[0], days[14], days.at(-1)].map((day) => day?.slice(5) ?? '')} captions={spent.map((amount, day) => `${days[day]} ${money(amount)}`)}
        />
      </div>
      {#if postings.isCut}<p class="warning">{t('The totals, the chart and the list have only the latest 3,000 lines.', '合计、图表和列表仅含最近 3,000 笔。')}</p>{/if}
      {#if moved.length}
        <div class="list">
          <Row title={t('Other money in', '其他转入')} note={t('Such as top-ups and loans', '充值、借款等，不计收入')} end={money(total(onSide(moved, 'credit')))} />
          <Row title={t('Other money out', '其他转出')} note={t('Withdrawals, repayments', '提现、还款，不计支出')} end={money(total(onSide(moved, 'debit')))} />
        </div>
      {/if}
      {#if bought.amount || refunded.amount}
        <div class="list">
          <Row
            icon="credit" title={t('Also spent on credit', '另有信用消费')} end={money({ ...bought, amount: bought.amount - refunded.amount })} href="/credit"
            note={refunded.amount ? t(`After ${money(refunded)} of refunds`, `已扣除退款 ${money(refunded)}`) : undefined}
          />
        </div>
      {/if}
      <div class="list">
        {#each postings.rows.slice(0, rows) as posting, index (index)}<PostingRow {posting} />{:else}<p class="empty">{t('Nothing in this month.', '本月暂无交易。')}</p>{/each}
      </div>
      {#if postings.rows.length > rows}<button onclick={() => (rows += ROWS)}>{t('Show more', '显示更多')}</button>{/if}
      <p class="note">{t('Repayments from a card, and their fees, do not touch your balance. Find them in that card’s history, under Cards.', '用银行卡还款及其手续费不经过余额，请在“卡包”中查看该卡的交易记录。')}</p>
    {/snippet}
  </Loaded>
</Screen>

<style>
  .totals { display: flex; flex-wrap: wrap; gap: 0.5rem; font-size: 1.4rem; font-weight: 700; white-space: nowrap; }
  .totals p { flex: 1; }
  .in { color: var(--jade); }
</style>
