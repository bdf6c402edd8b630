<!-- A card's bill, with the fee of repaying it from another card and what is left of the free quota. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { CardBill, CardFee } from '../../api/resources';
  import type { Fact } from '../../pay/confirmation';
  import { cardFee } from '../../pay/facts';
  import Facts from '../../ui/Facts.svelte';

  let { bill }: { bill: CardBill } = $props();
  const cost = new Query(() => String(bill.amount.amount), () => cardFee('repayment', bill.amount.amount ? bill.amount : undefined));

  function costs({ fee, free_quota, free_left }: CardFee): Fact[] {
    const charged: Fact = [t('Fee', '手续费'), t('Free from your balance', '余额还款免费'), bill.amount.amount ? t(`${money(fee)} from another card`, `银行卡还款 ${money(fee)}`) : undefined];
    const quota: Fact = [t('Free quota', '免费额度'), t(`${money(free_left)} left`, `剩余 ${money(free_left)}`), t(`of ${money(free_quota)} a month from cards`, `银行卡还款每月 ${money(free_quota)}`)];
    return free_quota.amount ? [charged, quota] : [charged];
  }
</script>

<div>
  <p class="note">{t('Amount due', '本期应还')}</p>
  <p class="figure">{money(bill.amount)}</p>
  <Facts facts={[[t('Minimum', '最低还款'), money(bill.minimum)], [t('Due on', '还款日'), bill.due_date], ...(cost.data ? costs(cost.data) : [])]} />
</div>
