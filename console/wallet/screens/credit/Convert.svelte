<!-- Turns the current bill's ordinary principal into a plan. -->
<script lang="ts">
  import { get } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { money, sum } from '../../../src/text/money';
  import type { CreditLine, Schedule } from '../../api/resources';
  import { checkNotFrozen } from '../../pay/checks';
  import { instalments, quote } from '../../pay/facts';
  import { scheduleChoice, schedulesOf } from '../../pay/schedules';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import Choices from '../../ui/Choices.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Periods from './Periods.svelte';

  let { id }: { id: string } = $props();
  const line = $derived(`${session.account}/credit-lines/${id}`);
  const offers = new Query(() => line, async (name) => schedulesOf(await get<CreditLine>(name), 'convert'));
  let periods = $derived(offers.data?.[0]?.periods.length ?? 0);
  const chosen = $derived(offers.data?.find((schedule) => schedule.periods.length === periods));
  const title = $derived(t('Pay in instalments', '账单分期'));
  const principalOf = (schedule: Schedule) => money(sum(schedule.periods.map(({ principal }) => principal), session.currency));

  // The bill may have changed since the plans were listed.
  async function run() {
    await checkNotFrozen();
    const terms = { periods };
    const { schedule } = await quote(line, 'convert', undefined, terms);
    if (!schedule) return;
    sheet.open({
      title, facts: [[t('Amount', '分期金额'), principalOf(schedule)], ...instalments(schedule)],
      path: `${line}:convert`, body: { instalments: terms }, password: 'field', next: `/line/${id}`,
    });
  }
</script>

<Screen {title} back="/line/{id}">
  <Loaded query={offers}>
    {#snippet children(all)}
      {#if chosen}
        <div class="card">
          <p class="figure">{principalOf(chosen)}</p>
          <p class="note">{t('Any instalments, interest and fees on the bill stay due.', '账单中已有的分期、利息和费用仍须按期偿还。')}</p>
        </div>
        <Form look="primary pinned" verb={t('Continue', '下一步')} {run}>
          <Choices title={t('Plan', '分期方案')} choices={all.map(scheduleChoice)} bind:value={periods} />
          <h2 class="heading">{t('Schedule', '还款计划')}</h2>
          <Periods periods={chosen.periods} />
        </Form>
      {:else}
        <p class="card empty">{t('No plan is offered for your bill now.', '当前没有可办理的账单分期。')}</p>
      {/if}
    {/snippet}
  </Loaded>
</Screen>
