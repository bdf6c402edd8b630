<!-- A notice of a forced close, or what became of a closed wallet's balance. -->
<script lang="ts">
  import { erase } from '../../actions/accounts';
  import type { Account, Closure } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { label } from '../../text/labels';
  import { money } from '../../text/money';
  import { time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Name from '../../ui/Name.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { account }: { account: Account } = $props();
  // A notice always comes with a freeze.
  const closure = query<Closure>(() => (account.state === 'closed' || account.freezes.length ? `${account.name}/closure` : ''), 3000);
</script>

{#if closure.data && closure.data.state !== 'open'}
  {const { state, notice, unclaimed, payout, pending_payouts, erase_time } = $derived(closure.data)}
  <Panel title={t('Closure', '注销')}>
    {#snippet tools()}{#if state === 'closed' && !erase_time}<Act action={erase(account)} />{/if}{/snippet}
    <dl class="facts">
      <dt>{t('State', '状态')}</dt><dd>{label(state)}</dd>
      {#if erase_time}<dt>{t('Personal data erased', '个人信息已删除')}</dt><dd>{time(erase_time)}</dd>{/if}
      {#if notice?.cause}<dt>{t('Cause', '原因')}</dt><dd>{label(notice.cause)}</dd>{/if}
      {#if notice?.close_time}<dt>{t('End of the notice', '通知期截止')}</dt><dd>{time(notice.close_time)}</dd>{/if}
      {#if notice?.objection}<dt>{t('Objection', '异议')}</dt><dd>{notice.objection}</dd>{/if}
      <dt>{t('Unclaimed', '待认领资金')}</dt><dd>{money(unclaimed)}</dd>
      {#if payout}<dt>{t('Latest payout', '最近一笔转出')}</dt><dd><Name name={payout} /> {pending_payouts ? label('under_way') : ''}</dd>{/if}
    </dl>
  </Panel>
{/if}
