<!-- The progress of a repayment, a top-up, a withdrawal or a payment by card. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Repayment } from '../../api/resources';
  import Receipt from '../../pay/Receipt.svelte';
  import { fee } from '../../pay/facts';
  import { word } from '../../text/words';
  import Facts from '../../ui/Facts.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';

  let { id }: { id: string } = $props();
  const order = query<Repayment>(() => `repayments/${id}`);
</script>

<Screen title={order.data ? word(order.data.kind) : t('Progress', '交易进度')} back="/bills">
  <Loaded query={order}>
    {#snippet children(repayment)}
      <div class="card stack">
        <p class="figure center">{money(repayment.amount)}</p>
        <Receipt posted={{ resource: repayment.name, repayment }} />
      </div>
      <div class="card"><Facts facts={[fee(repayment.amount, repayment.fee), [t('Counts on', '入账日'), repayment.value_date ?? '–'], [t('Reference', '交易单号'), id]]} /></div>
    {/snippet}
  </Loaded>
</Screen>
