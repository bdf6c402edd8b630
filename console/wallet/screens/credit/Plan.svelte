<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money, sum } from '../../../src/text/money';
  import { splitLineId } from '../../api/lines';
  import type { CreditPlan } from '../../api/resources';
  import { instalments } from '../../pay/facts';
  import { type Words, wordIn } from '../../text/words';
  import Facts from '../../ui/Facts.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Periods from './Periods.svelte';

  let { id }: { id: string } = $props();
  const STATES: Words = { active: ['Being repaid', '还款中'], completed: ['Ended', '已结束'], settled_early: ['Repaid early', '已提前结清'], cancelled: ['Cancelled', '已撤销'] };
  const { product, line, part } = $derived(splitLineId(id));
  const plan = query<CreditPlan>(() => `${line}/plans/${part}`);
</script>

<Screen title={t('Instalment plan', '分期详情')} back="/line/{product}">
  <Loaded query={plan}>
    {#snippet children({ state, schedule, unbilled_periods })}
      <div class="card stack">
        <h2>{wordIn(STATES, state)}</h2>
        <div>
          <p class="note">{t('As first agreed', '原定方案')}</p>
          <p class="figure">{money(sum(schedule.periods.map(({ principal }) => principal), schedule.total_cost.currency))}</p>
          <Facts facts={instalments(schedule)} />
        </div>
        {#if unbilled_periods.length}<a class="button primary" href="#/prepay/{id}">{t('Repay early', '提前还款')}</a>{/if}
      </div>
      <h2 class="heading">{unbilled_periods.length ? t('Still to be billed', '未出账各期') : t('The schedule as first agreed', '原定还款计划')}</h2>
      <Periods periods={unbilled_periods.length ? unbilled_periods : schedule.periods} />
    {/snippet}
  </Loaded>
</Screen>
