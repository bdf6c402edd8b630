<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Page, Score, ServiceOrder } from '../../api/resources';
  import { write } from '../../api/write';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Report from './Report.svelte';
  import { orderState } from './orderState';

  const score = query<Score>(() => `${session.account}/score`);
  const orders = query<Page<ServiceOrder>>(() => `service-orders?account=${session.account}&limit=10`);
  let born = $state('');
</script>

<Screen title={t('Pay Score', '支付分')} back="/">
  {#if score.problem?.code === 'SCORE_NOT_OPENED'}
    <Form verb={t('Open my Pay Score', '开通支付分')} run={() => write(`${session.account}/score:open`, { birth_date: born })}>
      <div class="card stack">
        <h2>{t('Rent without a deposit. Use first, pay later.', '免押租借，先享后付')}</h2>
        <p class="note">
          {t('The score comes from your payments, how you keep agreements, and what your provider knows of your contacts and assets. Merchants never see the number.', '支付分依据支付行为、守约记录，以及服务商提供的社交和资产信息评估。商户看不到你的分值。')}
        </p>
        <label>{t('Date of birth', '出生日期')}<input type="date" bind:value={born} required /></label>
      </div>
    </Form>
  {:else}
    <Loaded query={score}>{#snippet children(current)}<Report score={current} />{/snippet}</Loaded>
  {/if}
  {#if orders.data?.data.length}
    <h2 class="heading">{t('Orders', '服务订单')}</h2>
    <div class="list">
      {#each orders.data.data as order (order.name)}
        <Row icon="shop" payee={order.merchant_account} note={orderState(order)} end={order.total && money(order.total)} href="/order/{idOf(order.name)}" />
      {/each}
    </div>
  {/if}
</Screen>
