<!-- Repays a line's bill or any amount. With the option `all`, it repays everything. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import Portions from '../../pay/Portions.svelte';
  import Sources from '../../pay/Sources.svelte';
  import { type Source, amountOf } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { route } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { repayment, withRepayable } from './repayment';

  let { id }: { id: string } = $props();
  const line = new Query(() => `${session.account}/credit-lines/${id}`, withRepayable);
  const isAll = $derived(Boolean(route.options.all));
  let typed = $state('');
  let source = $state.raw<Source>();
</script>

<Screen title={isAll ? t('Repay everything', '全部结清') : t('Repay credit', '信用还款')} back="/line/{id}">
  <Loaded query={line}>
    {#snippet children({ name, owed, repayable, open_bills })}
      {#if (isAll ? owed : repayable).amount}
        <Form verb={t('Continue', '下一步')} run={async () => sheet.open(await repayment(name, source?.card, isAll ? undefined : amountOf(typed)))}>
          {#if isAll}
            <div class="card">
              <p class="figure">{money(owed)}</p>
              <p class="note">{t('All bills, unbilled spending and future instalments, at today’s price.', '按今日价格结清全部账单、未出账消费和剩余分期。')}</p>
            </div>
          {:else}
            <Portions full={open_bills.at(-1)?.unpaid} minimum={open_bills.at(-1)?.unpaid_minimum} bind:typed />
            <p class="note">{t(`Up to ${money(repayable)}. This pays bills first, then unbilled spending.`, `最多可还 ${money(repayable)}。先还账单，再还未出账消费。`)}</p>
          {/if}
          <Sources bind:source />
        </Form>
      {:else}
        <p class="card empty">{t('Nothing is due now.', '当前没有应还款项。')}</p>
      {/if}
      {#if !isAll && owed.amount > repayable.amount}
        <div class="list"><Row title={t('Repay everything', '全部结清')} note={t('With future instalments', '含未出账分期')} end={money(owed)} href="/repay-line/{id}?all=1" /></div>
      {/if}
    {/snippet}
  </Loaded>
</Screen>
