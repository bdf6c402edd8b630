<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { money } from '../../../src/text/money';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { readHousehold } from './household';

  const household = readHousehold();
</script>

<Screen title={t('Household bills', '生活缴费')} back="/">
  <Loaded query={household}>
    {#snippet children({ links, billers })}
      {#each links as { name, biller_account, customer_number, bills, mandate } (name)}
        <div class="list">
          <Row icon="home" payee={biller_account} note="{customer_number} · {mandate ? t('Autopay on', '自动缴费已开启') : t('Autopay off', '自动缴费未开启')}" href="/bill-link/{idOf(name)}" />
          {#each bills as { charge, amount, due_date, is_overdue } (charge)}
            <Row
              title={is_overdue ? t('Overdue', '已逾期') : mandate ? t('Autopay has not paid this', '尚未自动扣款') : t('To pay', '待缴费')}
              note={t(`Due date ${due_date}`, `缴费截止 ${due_date}`)} end={money(amount)} href="/household-bill/{idOf(charge)}"
            />
          {:else}
            <p class="empty">{t('No unpaid bills.', '暂无待缴账单。')}</p>
          {/each}
        </div>
      {:else}
        <p class="card">{billers.length ? t('Link your customer number to get water, power and gas bills here.', '绑定户号后，即可在此接收水、电、燃气账单。') : t('No biller sends bills to this wallet yet.', '暂无可用的缴费单位。')}</p>
      {/each}
      {#if billers.length}<a class={['button', !links.length && 'primary']} href="#/add-bill-link">{t('Link a customer number', '绑定户号')}</a>{/if}
    {/snippet}
  </Loaded>
</Screen>
