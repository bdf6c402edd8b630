<!-- The terms of a restructuring, and their quote. Only terms that have been quoted can be granted. -->
<script lang="ts">
  import { restructure } from '../../actions/lending';
  import type { Case } from '../../api/cases';
  import { withQuery } from '../../api/http';
  import type { CreditLine, CreditQuote, Period } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { session } from '../../state/session.svelte';
  import { money, readMoney, sum } from '../../text/money';
  import Act from '../../ui/Act.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Sliced from '../../ui/Sliced.svelte';
  import Stats from '../../ui/Stats.svelte';

  let { seen, line }: { seen: Case; line: CreditLine } = $props();
  const { currency } = $derived(line.owed);
  const requested = $derived(line.restructuring_request?.periods);
  let periods = $derived(requested ?? 12);
  let percent = $state<number | null>(null);
  let typedWaiver = $state('');

  const isListed = $derived(line.rates.instalment_fees.some((fee) => fee.periods === periods));
  const terms = $derived(percent === null ? { periods, pricing: isListed ? 'listed' : 'daily' } : { periods, pricing: 'annuity', rate_ppm: Math.round(percent * 10_000) });
  const waiver = $derived(readMoney(typedWaiver, currency));
  const mistake = $derived.by(() => {
    if (!Number.isInteger(periods) || periods < 1 || periods > 360) return t('Enter 1 to 360 periods.', '期数须为 1 至 360 的整数。');
    if (percent !== null && (percent < 0 || percent > 100)) return t('Enter a rate of 0 to 100%.', '年利率须在 0 至 100% 之间。');
    return typedWaiver && !waiver ? t('Write the waiver as a positive amount, or leave it empty.', '减免金额须为正数，或留空。') : '';
  });
  const quote = query<CreditQuote>(() =>
    mistake ? '' : withQuery(`${line.name}/quote`, { operation: 'restructure', ...terms, amount_minor: waiver?.amount.toString(), currency_code: currency }),
  );
  const title = $derived(t('Restructuring plan', '重组方案'));
</script>

<Panel {title}>
  <div class="filters">
    <label>{t('Periods', '期数')}<input type="number" min="1" max="360" bind:value={periods} /></label>
    <label>
      {t('Annual rate, %', '年利率（%）')}
      <input type="number" min="0" max="100" step="any" placeholder={isListed ? t('The listed fee', '按标准费率') : t('The daily interest', '按日利率')} bind:value={percent} />
    </label>
    <label>{t('Waive penalties up to', '罚息减免上限')}<input inputmode="decimal" placeholder={t('None', '不减免')} bind:value={typedWaiver} /></label>
  </div>
  {#if mistake}
    <p class="empty" role="alert">{mistake}</p>
  {:else}
    <Loaded query={quote}>
      {#snippet children({ schedule, waived })}
        {#if schedule}
          <Stats
            stats={[
              [t('Principal', '本金'), money(sum(schedule.periods.map(({ principal }) => principal), currency))],
              [t('Cost', '总费用'), money(schedule.total_cost)],
              [t('Annual rate', '年化利率'), `${schedule.apr_simple_percent}%`],
              [t('Waived', '减免罚息'), money(waived ?? { amount: 0n, currency })],
            ]}
          />
          <Sliced {title} size={6} rows={schedule.periods} headings={[t('Due', '还款日'), t('#Principal', '#本金'), t('#Cost', '#息费'), t('#Payment', '#应还')]}>
            {#snippet row({ due_date, principal, interest, fee, payment }: Period)}
              <th scope="row">{due_date}</th>
              {#each [principal, sum([interest, fee], currency), payment] as part, index (index)}<td class="number">{money(part)}</td>{/each}
            {/snippet}
          </Sliced>
          <div class="row apart">
            <p class="note">
              {requested ? t('It covers all undisputed principal.', '方案包含全部无争议本金。') : t('It covers the overdue principal.', '方案包含逾期本金。')}
              {t('Unpaid charges join the next bill.', '未还息费计入下期账单。')}
            </p>
            {#if session.canLend}<Act action={restructure(seen, terms, waiver, schedule)} look="primary" disabled={Boolean(quote.problem)} isDecision />{/if}
          </div>
        {/if}
      {/snippet}
    </Loaded>
  {/if}
</Panel>
