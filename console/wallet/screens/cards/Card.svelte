<script lang="ts">
  import { idOf, scan } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { Query, query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { date } from '../../../src/text/time';
  import type { Card, CardBill, Repayment } from '../../api/resources';
  import { write } from '../../api/write';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { days, word } from '../../text/words';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Bill from './Bill.svelte';
  import Face from './Face.svelte';

  let { id }: { id: string } = $props();
  const [PAGES_MAX, SHOWN_MAX] = [20, 10];
  const REMIND_DAYS = 3;
  const name = $derived(`${session.account}/cards/${id}`);
  const card = query<Card>(() => name);
  const hasBill = $derived(card.data && card.data.funding !== 'debit');
  const bill = query<CardBill>(() => (hasBill ? `${name}/bill` : ''));
  const history = new Query(() => `${session.account}/repayments?card=${id}`, (path) => scan<Repayment>(path, PAGES_MAX));
  let label = $derived(card.data?.label ?? '');
  let isRemoving = $state(false);

  async function remove() {
    if (!isRemoving) return (isRemoving = true);
    await write(`${name}:unbind`);
    replace('/cards');
  }
</script>

<Screen title={t('Card', '银行卡')} back="/cards">
  <Loaded query={card}>
    {#snippet children(current)}
      {const { autopay, remind_days, plan } = $derived(current)}
      {const planned = $derived(plan?.entries.find(({ state }) => state === 'scheduled'))}
      <Face card={current} />
      {#if hasBill}
        <section class="card stack" aria-label={t('Bill', '账单')}>
          <Loaded query={bill}>{#snippet children(due)}<Bill bill={due} />{/snippet}</Loaded>
          <a class="button primary" href="#/repay-card/{id}">{t('Repay', '立即还款')}</a>
        </section>
      {:else}
        <p class="card">{t('A debit card has no bill to repay.', '储蓄卡没有账单，无需还款。')}</p>
      {/if}
      <!-- The API can schedule repayments of any card, and the customer must be able to stop them. -->
      {#if hasBill || autopay || plan || remind_days}
        {#if autopay?.last_end === 'missed'}<p class="warning">{t('The last autopay failed.', '上一次自动还款失败。')}</p>{/if}
        <div class="list">
          {#if remind_days}
            <Row title={t('Reminder', '还款提醒')} note={t(`${days(remind_days)} before a bill is due`, `还款日前 ${days(remind_days)}`)} href="/reminder/{id}" />
          {:else}
            <Row title={t('Reminder', '还款提醒')} note={word('off')}>
              <Form verb={t('Remind me', '提醒我')} look="small" run={() => write(`${name}:remind`, { remind_days: REMIND_DAYS })} />
            </Row>
          {/if}
          <Row
            title={t('Planned repayments', '预约还款')} href="/card-plan/{id}"
            note={planned ? `${money(planned.amount)} · ${date(planned.due_time)}` : t('None to come', '暂无预约')}
          />
          <Row
            title={t('Autopay', '自动还款')} href="/autopay/{id}"
            note={autopay ? `${word(autopay.part)} · ${t('next on', '下次')} ${date(autopay.next_time)}` : t('Off', '未开启')}
          />
        </div>
      {/if}
      {#if history.data?.rows.length}
        <h2 class="heading">{t('History', '交易记录')}</h2>
        <div class="list">
          {#each history.data.rows.slice(-SHOWN_MAX).reverse() as { name: repayment, kind, state, amount, fee, pay_time } (repayment)}
            {const notes = $derived([pay_time && date(pay_time), word(state === 'refunded' ? 'failed' : state), state !== 'refunded' && fee.amount && t(`Fee ${money(fee)}`, `手续费 ${money(fee)}`)])}
            <Row title={word(kind)} note={notes.filter(Boolean).join(' · ')} end={money(amount)} isVoid={state === 'refunded'} href="/repayment/{idOf(repayment)}" />
          {/each}
        </div>
      {/if}
      <div class="card">
        <Form verb={t('Save the label', '保存备注名')} look="" disabled={label === current.label} run={() => write(`${name}:label`, { label })}>
          <label>{t('Label', '备注名')}<input bind:value={label} maxlength="64" required /></label>
        </Form>
      </div>
      <Form verb={isRemoving ? t('Yes, remove it and its autopay', '确认解绑并取消自动还款') : t('Remove this card', '解除绑定')} look="danger" run={remove} />
    {/snippet}
  </Loaded>
</Screen>
