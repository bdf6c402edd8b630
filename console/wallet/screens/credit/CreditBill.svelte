<!-- The id is the product and the bill's number: `pay-later.3`. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditActivity, CreditBill, Money } from '../../api/resources';
  import type { Fact } from '../../pay/confirmation';
  import { session } from '../../state/session.svelte';
  import { word } from '../../text/words';
  import Facts from '../../ui/Facts.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Activities from './Activities.svelte';

  let { id }: { id: string } = $props();
  const ROWS = 25;
  const [, product, number] = $derived(/^(.*?)\.?(\d*)$/.exec(id) ?? []);
  const itemized = query<{ bill: CreditBill; activities: CreditActivity[] }>(() => `${session.account}/credit-lines/${product}/bills/${number}`);
  let rows = $state(ROWS);

  function factsOf(bill: CreditBill): Fact[] {
    const parts: [string, Money | undefined][] = [
      [t('Principal', '本金'), bill.principal], [t('Interest', '利息'), bill.interest], [t('Fees', '费用'), bill.fees],
      [t('Overdue from before', '往期逾期'), bill.past_due], [t('Still to pay', '剩余应还'), bill.unpaid], [t('Minimum', '最低还款'), bill.unpaid_minimum],
    ];
    return [...parts.flatMap(([label, amount]): Fact[] => (amount?.amount ? [[label, money(amount)]] : [])), [t('Due on', '还款日'), bill.due_date]];
  }
</script>

<Screen title={t('Credit bill', '信用账单')} back="/line/{product}">
  <Loaded query={itemized}>
    {#snippet children({ bill, activities })}
      <div class="card stack">
        <div>
          <p class="note">{bill.bill_date} · {word(bill.state)}</p>
          <p class="figure">{money(bill.total ?? bill.unpaid)}</p>
          <Facts facts={factsOf(bill)} />
        </div>
        {#if bill.unpaid.amount}<a class="button primary" href="#/repay-line/{product}">{t('Repay', '立即还款')}</a>{/if}
      </div>
      <Activities activities={activities.slice(0, rows)} />
      {#if activities.length > rows}<button onclick={() => (rows += ROWS)}>{t('Show more', '显示更多')}</button>{/if}
    {/snippet}
  </Loaded>
</Screen>
