<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { Customer } from '../../api/resources';
  import { session } from '../../state/session.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Face from './Face.svelte';

  const customer = query<Customer>(() => `${session.account}/customer`);
</script>

<Screen title={t('Cards', '卡包')}>
  <Loaded query={customer}>
    {#snippet children({ cards })}
      {#each cards as card (card.name)}
        <a href="#/card/{idOf(card.name)}"><Face {card} /></a>
      {:else}
        <p class="card empty">{t('Add a card to top up, withdraw and repay its bills.', '添加银行卡后，即可充值、提现和还款。')}</p>
      {/each}
    {/snippet}
  </Loaded>
  <a class="button" href="#/add-card">{t('Add a card', '添加银行卡')}</a>
</Screen>
