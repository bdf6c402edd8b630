<script lang="ts">
  import { withQuery } from '../../api/http';
  import type { Charge, Transfer } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { href } from '../../state/route.svelte';
  import { label } from '../../text/labels';
  import { money, sum } from '../../text/money';
  import { plusDays, startOf, time } from '../../text/time';
  import Badge from '../../ui/Badge.svelte';
  import Name from '../../ui/Name.svelte';
  import Paged from '../../ui/Paged.svelte';
  import TransferState from './TransferState.svelte';

  let { isCharges }: { isCharges: boolean } = $props();
  const form = $state({ account: '', state: '', from: '', to: '', metadata: '' });
  let filter = $state<Record<string, string>>({});

  const states = $derived(isCharges ? ['unpaid', 'paid', 'settled', 'closed'] : ['pending', 'posted', 'returned']);
  const headings = $derived([
    isCharges ? t('Charge', '收款单') : t('Transfer', '流水号'),
    t('Time', '时间'), t('From', '付款方'), t('To', '收款方'), t('#Amount', '#金额'), t('State', '状态'), t('Memo', '备注'),
  ]);

  function submit(event: SubmitEvent) {
    event.preventDefault();
    const [, key = '', value = ''] = /^([^=]+)=(.*)$/.exec(form.metadata) ?? [];
    const [since, until] = [form.from && startOf(form.from), form.to && startOf(plusDays(form.to, 1))];
    filter = { account: form.account.trim(), state: form.state, since, until, [`metadata[${key}]`]: value };
  }
</script>

<div class="box stack">
  <nav class="tabs" aria-label={t('Lists', '列表')}>
    <a href={href('payments')} aria-current={!isCharges}>{t('Transfers', '转账')}</a>
    <a href={href('payments', 'charges')} aria-current={isCharges}>{t('Charges', '收款单')}</a>
  </nav>
  <form class="filters" role="search" onsubmit={submit}>
    <label>{t('Account', '账户')}<input list="accounts" autocomplete="off" autocapitalize="off" bind:value={form.account} /></label>
    <label>
      {t('State', '状态')}
      <select bind:value={form.state}>
        <option value="">{t('Any', '全部')}</option>
        {#each states as value (value)}<option {value}>{label(value)}</option>{/each}
      </select>
    </label>
    <label>{t('First day', '开始日期')}<input type="date" max="9998-12-31" bind:value={form.from} /></label>
    <label>{t('Last day', '结束日期')}<input type="date" max="9998-12-31" bind:value={form.to} /></label>
    <label>{t('Metadata', '元数据')}<input placeholder="key=value" pattern="[^=]+=.+" bind:value={form.metadata} /></label>
    <button>{t('Filter', '筛选')}</button>
  </form>
  {#if isCharges}
    <Paged title={t('Charges', '收款单')} path={withQuery('charges', filter)} {headings}>
      {#snippet row(charge: Charge)}
        <th scope="row"><Name name={charge.name} /></th>
        <td class="muted">{charge.create_time && time(charge.create_time)}</td>
        <td><Name name={charge.payer_account} /></td>
        <td><Name name={charge.merchant_account} /></td>
        <td class="number">{money(charge.amount)}</td>
        <td><Badge value={charge.refunded.amount === charge.amount.amount ? 'refunded' : charge.state} /></td>
        <td class="prose">{charge.memo}</td>
      {/snippet}
    </Paged>
  {:else}
    <Paged title={t('Transfers', '转账')} path={withQuery('transfers', filter)} {headings}>
      {#snippet row(transfer: Transfer)}
        {const { name, create_time, legs, memo } = $derived(transfer)}
        <th scope="row"><Name {name} /></th>
        <td class="muted">{time(create_time)}</td>
        <td><Name name={legs[0]?.debit_account} /></td>
        <td><Name name={legs[0]?.credit_account} />{legs.length > 1 ? ` +${legs.length - 1}` : ''}</td>
        <td class="number">{legs[0] && money(sum(legs.map((leg) => leg.amount), legs[0].amount.currency))}</td>
        <td><TransferState {transfer} /></td>
        <td class="prose">{memo}</td>
      {/snippet}
    </Paged>
  {/if}
</div>

<style>
  .tabs { display: flex; gap: 1.4rem; border-bottom: 1px solid var(--rule); }
  .tabs a { margin-bottom: -1px; padding-bottom: 0.5rem; color: var(--muted); font-weight: 600; text-decoration: none; }
  .tabs a[aria-current='true'] { border-bottom: 2px solid var(--accent); color: var(--ink); }
</style>
