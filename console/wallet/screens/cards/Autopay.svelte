<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { decimal, money } from '../../../src/text/money';
  import type { Card, CardBill, Clock } from '../../api/resources';
  import { write } from '../../api/write';
  import { checkCardCap } from '../../pay/checks';
  import { amountOf, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { cardName, word } from '../../text/words';
  import Amount from '../../ui/Amount.svelte';
  import Choices from '../../ui/Choices.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { HOUR, proposedDate, runsBy } from './dates';

  let { id }: { id: string } = $props();
  const card = query<Card>(() => `${session.account}/cards/${id}`);
  const autopay = $derived(card.data?.autopay);
  const bill = query<CardBill>(() => `${session.account}/cards/${id}/bill`);
  const clock = query<Clock>(() => 'clock');
  const [due, now] = $derived([bill.data?.due_date, clock.data?.time]);
  // The bank may answer after the customer has typed a day.
  let chosen = $state<number | null>();
  const day = $derived(chosen === undefined ? (autopay?.day ?? (due && now ? Number(proposedDate(due, now).slice(8)) : null)) : chosen);
  let part = $derived(autopay?.part ?? 'full');
  let typed = $derived(autopay?.amount ? decimal(autopay.amount) : '');
  const title = $derived(t('Autopay', '自动还款'));

  async function set(target: Card) {
    const fixed = part === 'fixed' ? amountOf(typed) : undefined;
    if (fixed) await checkCardCap(fixed, target.is_others);
    sheet.open({
      title,
      facts: [
        to(cardName(target)), [t('Amount', '金额'), fixed ? money(fixed) : word(part), t(`On day ${day} of each month`, `每月 ${day} 日`)],
        from({}), [t('Fee', '手续费'), t('Free', '免费')],
      ],
      path: `${target.name}:autopay`, body: { day, hour: HOUR, part, units_minor: fixed?.amount, replace: true }, password: 'field', laterPayee: target.name, next: `/card/${id}`,
    });
  }
</script>

<Screen {title} back="/card/{id}">
  <Loaded query={card}>
    {#snippet children(target)}
      <Form verb={autopay ? t('Change', '修改') : t('Turn on', '开启')} run={() => set(target)}>
        <label class="card">
          {t('Day of the month', '每月还款日')}
          <input type="number" bind:value={() => day, (value) => (chosen = value)} min="1" max="31" required />
          {#if due}<small>{t(`The current bill is due on ${due}.`, `本期账单还款日为 ${due}。`)}</small>{/if}
        </label>
        {#if bill.data?.amount.amount && day && due && now && !runsBy(day, due, now)}
          <p class="warning">{t('That is too late for the current bill. Repay that one yourself.', '该日期赶不上本期还款日，本期账单请手动还款。')}</p>
        {/if}
        <Choices title={t('Repay', '还款金额')} choices={['full', 'minimum', 'fixed'].map((value) => ({ value, title: word(value) }))} bind:value={part} />
        {#if part === 'fixed'}<Amount bind:value={typed} />{/if}
      </Form>
      {#if autopay}<Form verb={t('Turn off', '关闭自动还款')} look="danger" run={() => write(`${target.name}:stop-autopay`)} />{/if}
    {/snippet}
  </Loaded>
</Screen>
