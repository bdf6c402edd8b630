<script lang="ts">
  import { save } from '../../api/save';
  import { type AmountName, type PortfolioRow, amountIn, portfolioCsv, readPortfolio } from '../../api/portfolio';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { money } from '../../text/money';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';

  const portfolio = new Query(() => 'credit-portfolio', readPortfolio);
  const rows = $derived(portfolio.data?.rows ?? []);
  const parts = $derived<[title: string, columns: Partial<Record<AmountName, string>>][]>([
    [t('Receivables', '应收余额'), { principal: t('Principal', '本金'), interest: t('Interest', '利息'), fees: t('Fees and penalties', '费用与罚息'), outstanding: t('Outstanding', '合计'), past_due: t('Past due', '逾期金额') }],
    [t('Ageing', '账龄'), { current: t('Current', '正常'), overdue_1_to_30: t('1–30 days', '1–30 天'), overdue_31_to_60: t('31–60 days', '31–60 天'), overdue_61_to_90: t('61–90 days', '61–90 天'), overdue_over_90: t('Over 90 days', '90 天以上') }],
    [t('Coming due', '即将到期'), { due_in_7_days: t('In 7 days', '7 天内'), due_in_30_days: t('In 30 days', '30 天内'), due_in_90_days: t('In 90 days', '90 天内') }],
    [t('Income and losses', '收入与损失'), { interest_income: t('Interest', '利息'), fee_income: t('Fees', '手续费'), penalty_income: t('Penalties', '罚息'), written_off: t('Written off', '已核销') }],
  ]);
</script>

<Panel title={t('Portfolio', '资产概览')}>
  {#snippet tools()}
    <button class="small" disabled={!rows.length || portfolio.data?.isCut} onclick={() => save('portfolio.csv', portfolioCsv(rows))}>{t('Download CSV', '下载 CSV')}</button>
  {/snippet}
  <Loaded query={portfolio}>
    {#snippet children({ isCut })}
      {#if isCut}
        <p class="empty">{t('There are too many lines for this page. Run', '额度过多，本页无法汇总。请运行')} <code>paycore credit portfolio</code></p>
      {:else if !rows.length}
        <p class="empty">{t('There are no credit lines.', '暂无信用额度。')}</p>
      {:else}
        <Table title={t('Lines', '额度数')} headings={[t('Lines', '额度数'), t('#All', '#全部'), t('#With debt', '#有欠款'), t('#Overdue', '#逾期')]} {rows}>
          {#snippet row(sums: PortfolioRow)}
            <th scope="row">{sums.product} <span class="note">{sums.currency_code}</span></th>
            {#each [sums.lines, sums.lines_with_debt, sums.lines_overdue] as count, index (index)}<td class="number">{count}</td>{/each}
          {/snippet}
        </Table>
        {#each parts as [title, columns] (title)}
          <Table {title} headings={[title, ...Object.values(columns).map((name) => `#${name}`)]} {rows}>
            {#snippet row(sums: PortfolioRow)}
              <th scope="row">{sums.product}</th>
              {#each Object.keys(columns) as name (name)}<td class="number">{money(amountIn(sums, name as AmountName))}</td>{/each}
            {/snippet}
          </Table>
        {/each}
      {/if}
    {/snippet}
  </Loaded>
</Panel>
