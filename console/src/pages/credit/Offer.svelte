<!-- The line's price for a purchase in so many periods. -->
<script lang="ts">
  import { buy } from '../../actions/credit';
  import { withQuery } from '../../api/http';
  import type { CreditLine, Money, Schedule } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { money } from '../../text/money';
  import Act from '../../ui/Act.svelte';
  import Loaded from '../../ui/Loaded.svelte';

  let { line, amount, periods }: { line: CreditLine; amount: Money; periods: number } = $props();
  const quote = query<{ schedule: Schedule }>(() =>
    withQuery(`${line.name}/quote`, { operation: 'pay', amount_minor: String(amount.amount), currency_code: amount.currency, periods }),
  );
</script>

<div class="inset stack tight">
  <h3>{t(`${periods} periods`, `${periods} 期`)}</h3>
  <Loaded query={quote}>
    {#snippet children({ schedule: { periods: [first], total_cost, apr_simple_percent } })}
      <p><span class="figure">{first && money(first.payment)}</span> <span class="muted">{t('a month', '每期')}</span></p>
      <dl class="facts">
        <dt>{t('Total cost', '总费用')}</dt><dd>{money(total_cost)}</dd>
        <dt>{t('Annual rate', '年化利率')}</dt><dd>{apr_simple_percent}%</dd>
      </dl>
      <div><Act action={buy(line, amount, periods)} /></div>
    {/snippet}
  </Loaded>
</div>
