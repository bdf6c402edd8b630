<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { decimal, money } from '../../../src/text/money';
  import type { Card } from '../../api/resources';
  import { write } from '../../api/write';
  import { amountOf, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { cardName, word } from '../../text/words';
  import Amount from '../../ui/Amount.svelte';
  import Choices from '../../ui/Choices.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';

  let { id }: { id: string } = $props();
  /** Early enough in the day for a bank's cut-off. */
  const HOUR = 9;
  const card = query<Card>(() => `${session.account}/cards/${id}`);
  const autopay = $derived(card.data?.autopay);
  let day = $derived(autopay?.day ?? 1);
  let part = $derived(autopay?.part ?? 'full');
  let typed = $derived(autopay?.amount ? decimal(autopay.amount) : '');
  const title = $derived(t('Autopay', '自动还款'));

  function set(target: Card) {
    const fixed = part === 'fixed' ? amountOf(typed) : undefined;
    sheet.open({
      title,
      facts: [
        to(cardName(target)), [t('Amount', '金额'), fixed ? money(fixed) : word(part), t(`On day ${day} of each month`, `每月 ${day} 日`)],
        from({}), [t('Fee', '手续费'), t('Free', '免费')],
      ],
      path: `${target.name}:autopay`, body: { day, hour: HOUR, part, units_minor: fixed?.amount }, password: 'field', next: `/card/${id}`,
    });
  }
</script>

<Screen {title} back="/card/{id}">
  <Loaded query={card}>
    {#snippet children(target)}
      <Form verb={autopay ? t('Change', '修改') : t('Turn on', '开启')} run={() => set(target)}>
        <label class="card">{t('Day of the month', '每月还款日')}<input type="number" bind:value={day} min="1" max="31" required /></label>
        <Choices title={t('Repay', '还款金额')} choices={['full', 'minimum', 'fixed'].map((value) => ({ value, title: word(value) }))} bind:value={part} />
        {#if part === 'fixed'}<Amount bind:value={typed} />{/if}
      </Form>
      {#if autopay}<Form verb={t('Turn off', '关闭自动还款')} look="danger" run={() => write(`${target.name}:stop-autopay`)} />{/if}
    {/snippet}
  </Loaded>
</Screen>
