<script lang="ts">
  import { advanceClock, openLine } from '../../actions/credit';
  import { nameOf, withQuery } from '../../api/http';
  import type { Account, Clock, CreditLine, Page } from '../../api/resources';
  import { aliases } from '../../state/aliases.svelte';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { session } from '../../state/session.svelte';
  import { time } from '../../text/time';
  import AccountPicker from '../../ui/AccountPicker.svelte';
  import Act from '../../ui/Act.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Cards from './Cards.svelte';
  import Line from './Line.svelte';
  import Repayments from './Repayments.svelte';

  let { title, id }: { title: string; id: string } = $props();
  const shown = $derived(id || aliases.sample('acc_lin'));
  const found = query<Account>(() => shown && nameOf('accounts', shown));
  const lines = query<Page<CreditLine>>(() => (found.data ? withQuery('credit-lines', { account: found.data.name }) : ''));
  const clock = query<Clock>(() => 'clock', 5000);
</script>

<Heading {title}><AccountPicker page="credit" account={shown} /></Heading>
{#if clock.data?.is_test_clock}
  <p class="box row apart">
    <span><span class="muted">{t('Test clock', '测试时钟')}</span> <strong>{time(clock.data.time)}</strong></span>
    {#if session.isOperator}<Act action={advanceClock(clock.data)} />{/if}
  </p>
{:else if clock.data && session.caller?.is_demo}
  <p class="note">{t('To move time forward, start the demo with', '如需拨快时间，请在启动演示时加上')} <code>--test-clock</code></p>
{/if}
{#if shown}
  <Loaded query={found}>
    {#snippet children(account)}
      <div class="columns">
        <Cards account={account.name} />
        <Repayments account={account.name} />
      </div>
      <Loaded query={lines}>
        {#snippet children({ data })}
          {#each data as line (line.name)}
            <Line {line} />
          {:else}
            <Panel title={t('Credit', '信用')}>
              {#snippet tools()}{#if session.canLend}<Act action={openLine(account)} isDecision />{/if}{/snippet}
              <p class="empty">{t('This account has no credit line. The lender grants one.', '该账户没有信用额度，须由贷款方授予。')}</p>
            </Panel>
          {/each}
        {/snippet}
      </Loaded>
    {/snippet}
  </Loaded>
{:else}
  <p class="box empty">{t('Choose an account to see its cards and credit.', '请选择账户以查看其银行卡与信用。')}</p>
{/if}
