<!-- A customer on one page: who it is, what they have and owe, what is open, and what has happened. -->
<script lang="ts">
  import { transfer } from '../../actions/accounts';
  import { downloadBill, exportStatement } from '../../actions/exports';
  import { nameOf } from '../../api/http';
  import type { Account, Clock, Payee as PayeeNames, Posting } from '../../api/resources';
  import { aliases } from '../../state/aliases.svelte';
  import { t } from '../../state/preferences.svelte';
  import { Query, query } from '../../state/query.svelte';
  import { accountTitle, label } from '../../text/labels';
  import { money } from '../../text/money';
  import { date, time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Party from '../../ui/Party.svelte';
  import Closure from './Closure.svelte';
  import Credentials from './Credentials.svelte';
  import Figures from './Figures.svelte';
  import Identity from './Identity.svelte';
  import Month from './Month.svelte';
  import OpenItems from './OpenItems.svelte';
  import Payee from './Payee.svelte';
  import Profile from './Profile.svelte';
  import Security from './Security.svelte';
  import Timeline from './Timeline.svelte';
  import { readStanding } from './standing';

  const STANDING_EVERY_MS = 30_000;

  let { id, back }: { id: string; back: string } = $props();
  const found = query<Account>(() => nameOf('accounts', id), 3000);
  const payee = query<PayeeNames>(() => (found.data ? `${found.data.name}/payee` : ''));
  const standing = new Query(() => found.data?.name ?? '', () => readStanding(found.data as Account), STANDING_EVERY_MS);
  const clock = query<Clock>(() => 'clock');
  const today = $derived(clock.data && date(clock.data.time));

  /** The money of a card payment, and of its refund, passes through the balance. */
  function kindOf({ kind, exact_kind, repayment_kind, side }: Posting) {
    if (repayment_kind === 'payment' || repayment_kind === 'refund') return side === 'credit' ? t('From card', '银行卡转入') : t('To card', '退回银行卡');
    return label(exact_kind || (kind === 'repayment' && repayment_kind) || kind);
  }
</script>

<Heading title={accountTitle(aliases.of(found.data?.name ?? id), payee.data)} back={['accounts', back]}>
  {#if found.data}<Act action={transfer(found.data)} look="primary" />{/if}
</Heading>
<Loaded query={found}>
  {#snippet children(account)}
    <div class="identity"><Identity {account} payee={payee.data} /></div>
    <Figures {account} standing={standing.data} />
    <Closure {account} />
    <OpenItems account={account.name} {standing} />
    <div class="columns">
      <div class="stack beside">
        <Profile {account} lines={standing.data?.lines ?? []} />
        <Payee {account} {payee} />
      </div>
      <Timeline account={account.name} />
    </div>
    <Panel title={t('Statement', '账户明细')}>
      {#snippet tools()}
        {#if today}
          <Act action={exportStatement(account.name, today)} text={t('Export', '导出')} onlyReads />
          <Act action={downloadBill(account.name, today)} text={t('Daily bill', '日账单')} onlyReads />
        {/if}
      {/snippet}
      <Paged
        title={t('Postings', '分录')}
        path="{account.name}/postings"
        headings={[t('Time', '时间'), t('Counterparty', '对方'), t('Description', '说明'), t('Transfer', '流水号'), t('#Amount', '#金额'), t('#Balance', '#余额')]}
      >
        {#snippet row(posting: Posting)}
          {const other = $derived(posting.kind === 'opening' ? '' : posting.counter_resource || posting.counter_account)}
          <td class="muted">{time(posting.post_time).slice(0, 16)}</td>
          <td class="prose"><Party name={other} self={account.name} /></td>
          <td class="prose">
            <Name name={/^accounts\/[^/]+$/.test(other) ? '' : other} text={kindOf(posting)} />
            {#if posting.memo}<p class="note">{posting.memo}</p>{/if}
          </td>
          <td class="muted"><Name name={posting.transfer} /></td>
          <td class={['number', { gain: posting.side === 'credit' }]}>{posting.side === 'credit' ? '+' : '−'}{money(posting.amount)}</td>
          <td class="number">{money(posting.balance)}</td>
        {/snippet}
      </Paged>
    </Panel>
    <div class="columns">
      {#if today}<Month {account} {today} />{/if}
      <Security {account} />
    </div>
    <Credentials {account} />
  {/snippet}
</Loaded>

<style>
  .identity { margin-top: -0.7rem; }
  .beside { grid-template-rows: 1fr auto; }
</style>
