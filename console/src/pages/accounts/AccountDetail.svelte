<script lang="ts">
  import { transfer } from '../../actions/accounts';
  import { downloadBill, exportStatement } from '../../actions/exports';
  import { idOf, nameOf } from '../../api/http';
  import type { Account, Clock, Posting } from '../../api/resources';
  import { aliases } from '../../state/aliases.svelte';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { label, shortId } from '../../text/labels';
  import { money } from '../../text/money';
  import { date, time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Stats from '../../ui/Stats.svelte';
  import Closure from './Closure.svelte';
  import Credentials from './Credentials.svelte';
  import Month from './Month.svelte';
  import Payee from './Payee.svelte';
  import Security from './Security.svelte';

  let { id, back }: { id: string; back: string } = $props();
  const found = query<Account>(() => nameOf('accounts', id), 3000);
  const clock = query<Clock>(() => 'clock');
  const today = $derived(clock.data && date(clock.data.time));
</script>

<Heading title={shortId(aliases.of(found.data?.name ?? id))} back={['accounts', back]}>
  {#if found.data}<Act action={transfer(found.data)} look="primary" />{/if}
</Heading>
<Loaded query={found}>
  {#snippet children(account)}
    <p class="note identity"><code>{idOf(account.name)}</code>{account.memo ? ` · ${account.memo}` : ''}</p>
    {#if account.overdraft_limit}<p class="note">{t('Overdraft limit', '透支额度')} {money(account.overdraft_limit)}</p>{/if}
    <Stats
      stats={[
        [t('Available', '可用余额'), money(account.available)],
        [t('Held', '预授权占用'), money(account.held)],
        [t('Posted', '账面余额'), money(account.posted)],
      ]}
    />
    <Closure {account} />
    <div class="columns">
      {#if today}<Month {account} {today} />{/if}
      <Security {account} />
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
        headings={[t('Time', '时间'), t('Transfer', '流水号'), t('Kind', '类型'), t('Counterparty', '对方'), t('Memo', '备注'), t('#Amount', '#金额'), t('#Balance', '#余额')]}
      >
        {#snippet row(posting: Posting)}
          <td class="muted">{time(posting.post_time)}</td>
          <td><Name name={posting.transfer} /></td>
          <td>{label(posting.exact_kind || posting.kind)}</td>
          <td><Name name={posting.kind === 'opening' ? '' : posting.counter_resource || posting.counter_account} /></td>
          <td class="prose">{posting.memo}</td>
          <td class={['number', { gain: posting.side === 'credit' }]}>{posting.side === 'credit' ? '+' : '−'}{money(posting.amount)}</td>
          <td class="number">{money(posting.balance)}</td>
        {/snippet}
      </Paged>
    </Panel>
    <Payee {account} />
    <Credentials {account} />
  {/snippet}
</Loaded>

<style>
  .identity { margin-top: -0.7rem; overflow-wrap: anywhere; }
</style>
