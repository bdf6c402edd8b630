<!-- A card's dated repayments. The API replaces the whole plan, so a new entry is sent with those still to come. -->
<script lang="ts">
  import { get } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { date, plusDays, time } from '../../../src/text/time';
  import type { Card, CardBill, Clock } from '../../api/resources';
  import { write } from '../../api/write';
  import Portions from '../../pay/Portions.svelte';
  import { checkCardCap } from '../../pay/checks';
  import type { Fact } from '../../pay/confirmation';
  import { amountOf, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { Mistake } from '../../text/problems';
  import { type Words, cardName, wordIn } from '../../text/words';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { firstRunDate, runTimeOn } from './dates';

  let { id }: { id: string } = $props();
  const [ENTRIES_MAX, DAYS_MAX] = [12, 400];
  const STATES: Words = {
    scheduled: ['Scheduled', '已预约'], repaid: ['Repaid', '已还款'], missed: ['Missed: it could not be paid', '扣款未成功'], declined: ['Declined by the bank', '银行已拒绝'],
  };
  const name = $derived(`${session.account}/cards/${id}`);
  const card = query<Card>(() => name);
  const bill = query<CardBill>(() => `${name}/bill`);
  const title = $derived(t('Planned repayments', '预约还款'));
  let day = $state('');
  let typed = $state('');

  async function add() {
    const [target, { time: now }] = await Promise.all([get<Card>(name), get<Clock>('clock')]);
    const coming = target.plan?.entries.filter(({ state }) => state === 'scheduled') ?? [];
    const [first, last] = [firstRunDate(now), plusDays(date(now), DAYS_MAX - 1)];
    if (day < first || day > last) throw new Mistake(t(`Choose a date from ${first} to ${last}.`, `请选择 ${first} 至 ${last} 之间的日期。`));
    if (coming.some(({ due_time }) => date(due_time) === day)) throw new Mistake(t('That day already has a repayment.', '该日期已有预约。'));
    if (coming.length >= ENTRIES_MAX) throw new Mistake(t(`A card has at most ${ENTRIES_MAX} planned repayments.`, `每张卡最多预约 ${ENTRIES_MAX} 笔。`));
    if (coming.some(({ due_time }) => Date.parse(due_time) <= Date.parse(now))) {
      throw new Mistake(t('A repayment is being tried now. Wait for it, or cancel the plan.', '有一笔预约正在扣款，请稍后再试或先取消预约。'));
    }
    await checkCardCap(amountOf(typed), target.is_others);
    const entries = [...coming.map(({ due_time, amount }) => ({ due_time, amount })), { due_time: runTimeOn(day), amount: amountOf(typed) }];
    const from_card = coming.length ? target.plan?.from_card : undefined;
    const source = from({ card: from_card ? await get<Card>(from_card) : undefined });
    sheet.open({
      title, facts: [to(cardName(target)), source, ...entries.map(({ due_time, amount }): Fact => [date(due_time), money(amount)]).sort()],
      path: `${name}:plan`, body: { entries, from_card, replace: true }, password: 'field', laterPayee: target.name, next: `/card/${id}`,
    });
  }
</script>

<Screen {title} back="/card/{id}">
  <Loaded query={card}>
    {#snippet children({ plan, autopay })}
      {#if plan}
        <div class="list">
          {#each plan.entries as { due_time, amount, state } (due_time)}
            <Row title={time(due_time).slice(0, 16)} note={wordIn(STATES, state)} end={money(amount)} isVoid={state === 'missed' || state === 'declined'} />
          {/each}
        </div>
      {/if}
      {#if autopay?.part === 'fixed'}<p class="warning">{t('This card has autopay of a fixed amount. Turn it off before you plan a repayment.', '此卡已开启固定金额自动还款，请先关闭再预约。')}</p>{/if}
      <Form verb={t('Plan a repayment', '添加预约')} run={add}>
        <label class="card">
          {t('Date', '还款日期')}<input type="date" bind:value={day} required />
          {#if bill.data}<small>{t(`The current bill is due on ${bill.data.due_date}.`, `本期账单还款日为 ${bill.data.due_date}。`)}</small>{/if}
        </label>
        {#if bill.data?.amount.amount && day > bill.data.due_date}<p class="warning">{t('That is too late for the current bill.', '该日期晚于本期还款日。')}</p>{/if}
        <Portions full={bill.data?.amount} minimum={bill.data?.minimum} bind:typed />
      </Form>
      {#if plan?.entries.some(({ state }) => state === 'scheduled')}
        <Form verb={t('Cancel the plan', '取消全部预约')} look="danger" run={() => write(`${name}:cancel-plan`)} />
      {/if}
    {/snippet}
  </Loaded>
</Screen>
