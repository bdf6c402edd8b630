<!-- Repays a line's bill or any amount. With the option `all`, it repays everything. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditLine } from '../../api/resources';
  import Portions from '../../pay/Portions.svelte';
  import Sources from '../../pay/Sources.svelte';
  import { type Source, amountOf } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { route } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { repayment } from './repayment';

  let { id }: { id: string } = $props();
  const line = query<CreditLine>(() => `${session.account}/credit-lines/${id}`);
  const isAll = $derived(Boolean(route.options.all));
  let typed = $state('');
  let source = $state.raw<Source>();
</script>

<Screen title={isAll ? t('Repay everything', '全部结清') : t('Repay credit', '信用还款')} back="/line/{id}">
  <Loaded query={line}>
    {#snippet children({ name, owed, open_bills })}
      <Form verb={t('Continue', '下一步')} run={async () => sheet.open(await repayment(name, source?.card, isAll ? undefined : amountOf(typed)))}>
        {#if isAll}
          <div class="card">
            <p class="figure">{money(owed)}</p>
            <p class="note">{t('All bills, unbilled spending and future instalments, at today’s price.', '按今日价格结清全部账单、未出账消费和剩余分期。')}</p>
          </div>
        {:else}
          <Portions full={open_bills.at(-1)?.unpaid} minimum={open_bills.at(-1)?.unpaid_minimum} bind:typed />
          <p class="note">{t('This pays bills first, then unbilled spending. Anything more stays in your balance.', '先还账单，再还未出账消费，多出的部分留在余额中。')}</p>
        {/if}
        <Sources bind:source />
      </Form>
    {/snippet}
  </Loaded>
</Screen>
