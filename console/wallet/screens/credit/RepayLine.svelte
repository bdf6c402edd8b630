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
  import { disputedOf, repayment, withRepayable } from './repayment';

  let { id }: { id: string } = $props();
  const line = new Query(() => `${session.account}/credit-lines/${id}`, withRepayable);
  const isAll = $derived(Boolean(route.options.all));
  const disputed = $derived(line.data && disputedOf(line.data));
  let typed = $state('');
  let source = $state.raw<Source>();
</script>

<Screen title={isAll ? t('Repay everything', '全部结清') : t('Repay credit', '信用还款')} back="/line/{id}">
  <Loaded query={line}>
    {#snippet children({ name, owed, repayable, open_bills, past_due })}
      {#if (isAll ? owed : repayable).amount}
        <Form verb={t('Continue', '下一步')} run={async () => sheet.open(await repayment(name, source?.card, isAll ? undefined : amountOf(typed)))}>
          {#if isAll}
            <div class="card">
              <p class="figure">{money(owed)}</p>
              <p class="note">{t('All bills, unbilled spending and future instalments, at today’s price.', '按今日价格结清全部账单、未出账消费和剩余分期。')}</p>
            </div>
            {#if disputed}
              <p class="warning">{t(`You dispute ${disputed}, which is not due. This repays what is unpaid of it too. You get it back if the dispute is upheld.`, `你对 ${disputed} 有争议，暂无需还款。全部结清会一并偿还其未还部分，争议成立后退回。`)}</p>
              {#if repayable.amount}<a class="button" href="#/repay-line/{id}">{t('Repay without it', '只还无争议部分')}</a>{/if}
            {/if}
          {:else}
            <Portions overdue={past_due} full={open_bills.at(-1)?.unpaid} minimum={open_bills.at(-1)?.unpaid_minimum} bind:typed />
            <p class="note">{t(`Up to ${money(repayable)}. This pays bills first, then unbilled spending.`, `最多可还 ${money(repayable)}。先还账单，再还未出账消费。`)}</p>
          {/if}
          <Sources bind:source />
        </Form>
      {:else}
        <p class="card empty">{t('Nothing is due now.', '当前没有应还款项。')}</p>
      {/if}
      {#if !isAll && owed.amount > repayable.amount}
        <div class="list"><Row title={t('Repay everything', '全部结清')} note={disputed ? t('With what you dispute', '含争议款项') : t('With future instalments', '含未出账分期')} end={money(owed)} href="/repay-line/{id}?all=1" /></div>
      {/if}
    {/snippet}
  </Loaded>
</Screen>
