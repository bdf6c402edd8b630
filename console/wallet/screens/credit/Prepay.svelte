<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money, sum } from '../../../src/text/money';
  import { splitLineId } from '../../api/lines';
  import type { CreditPlan } from '../../api/resources';
  import Sources from '../../pay/Sources.svelte';
  import { type Source, amountOf } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import Amount from '../../ui/Amount.svelte';
  import Choices from '../../ui/Choices.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { prepayment } from './repayment';

  let { id }: { id: string } = $props();
  const { line, part } = $derived(splitLineId(id));
  const plan = query<CreditPlan>(() => `${line}/plans/${part}`);
  const choices = $derived([
    { value: 'all', title: t('The whole plan', '结清整笔分期') },
    { value: 'shorter', title: t('A part, to finish sooner', '还一部分，缩短期数') },
    { value: 'lower', title: t('A part, to pay less a month', '还一部分，减少月供') },
  ]);
  let way = $state('all');
  let typed = $state('');
  let source = $state.raw<Source>();

  async function run() {
    sheet.open(await prepayment(id, source?.card, way === 'all' ? undefined : { amount: amountOf(typed), lower_payment: way === 'lower' }));
  }
</script>

<Screen title={t('Repay early', '提前还款')} back="/plan/{id}">
  <Loaded query={plan}>
    {#snippet children({ schedule, unbilled_periods })}
      {const left = $derived(money(sum(unbilled_periods.map(({ principal }) => principal), schedule.total_cost.currency)))}
      <Form look="primary pinned" verb={t('See the price', '查看应还金额')} {run}>
        <Choices title={t(`${left} of principal is not billed yet`, `未出账本金 ${left}`)} {choices} bind:value={way} />
        {#if way !== 'all'}<Amount bind:value={typed} note={t('Any interest and fees come on top.', '利息和费用另计。')} />{/if}
        <Sources bind:source />
      </Form>
    {/snippet}
  </Loaded>
</Screen>
