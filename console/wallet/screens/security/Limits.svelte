<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Money, Security } from '../../api/resources';
  import { write } from '../../api/write';
  import { amountOf } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { word } from '../../text/words';
  import Amount from '../../ui/Amount.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';

  const protection = query<Security['protection']>(() => `${session.account}/protection`);
  const own = $derived(protection.data?.limits.find(({ name }) => name === 'own_day')?.max);
  let typed = $state('');

  /** Only a higher limit, or none, needs the password. */
  async function set(limit?: Money) {
    const [path, body] = [`${session.account}/customer:set-limit`, { day_max_minor: limit?.amount }];
    if (limit && (!own || limit.amount <= own.amount)) await write(path, body);
    else sheet.open({ title: t('Raise the limit', '提高限额'), facts: [[word('own_day'), limit ? money(limit) : t('None', '不限')]], path, body, password: 'check' });
    typed = '';
  }
</script>

<Screen title={t('Limits', '支付限额')} back="/me">
  <Loaded query={protection}>
    {#snippet children({ limits })}
      <Form verb={t('Set the limit', '设置限额')} run={() => set(amountOf(typed))}>
        <Amount bind:value={typed} title={word('own_day')} note={own ? t(`Now ${money(own)}`, `当前 ${money(own)}`) : t('You have none now.', '当前未设置。')} />
      </Form>
      {#if own}<button onclick={() => set()}>{t('Remove my limit', '取消自设限额')}</button>{/if}
      <div class="list">
        {#each limits as { name, max, left } (name)}
          <div class="row">
            <span class="grow">
              {word(name)}
              <meter max={Number(max.amount) || 1} value={Number(left.amount)} aria-label={word(name)}></meter>
              <small>{t(`${money(left)} left of ${money(max)}`, `限额 ${money(max)}，剩余 ${money(left)}`)}</small>
            </span>
          </div>
        {/each}
      </div>
    {/snippet}
  </Loaded>
</Screen>
