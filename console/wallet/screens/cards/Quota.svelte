<!-- The fee of repaying a bill from another card, and what is left of the free quota. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Money } from '../../api/resources';
  import { cardFee } from '../../pay/facts';

  let { amount }: { amount: Money } = $props();
  const quota = new Query(() => `quota ${amount.amount}`, () => cardFee('repayment', amount.amount ? amount : undefined));
</script>

{#if quota.data}
  {const { fee, free_quota, free_left } = $derived(quota.data)}
  <p class="note">
    {t('Repaying from your balance is free.', '用余额还款免手续费。')}
    {#if free_quota.amount}
      {t(`From another card, ${money(free_left)} of this month’s ${money(free_quota)} is still free.`, `用其他银行卡还款，本月免费额度 ${money(free_quota)}，剩余 ${money(free_left)}。`)}
    {/if}
    {#if amount.amount}
      {t(`The fee for ${money(amount)} from a card is ${money(fee)}.`, `用银行卡还 ${money(amount)} 的手续费为 ${money(fee)}。`)}
    {/if}
  </p>
{/if}
