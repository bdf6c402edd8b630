<script lang="ts">
  import { byUrgency, readOpenItems } from '../../../src/api/openItems';
  import { t } from '../../../src/state/preferences.svelte';
  import { Query, query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { displayName } from '../../api/payees';
  import type { Account, Closure, Page, Posting } from '../../api/resources';
  import { session } from '../../state/session.svelte';
  import Icon, { type IconName } from '../../ui/Icon.svelte';
  import Language from '../../ui/Language.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Message from '../../ui/Message.svelte';
  import Screen from '../../ui/Screen.svelte';
  import PostingRow from '../bills/PostingRow.svelte';
  import ClosureStatus from '../security/ClosureStatus.svelte';
  import NoticeList from './NoticeList.svelte';
  import Pins from './Pins.svelte';
  import { type Pin, readCardBills } from './pins';

  const [POLL_MS, PINS_POLL_MS] = [5000, 15_000];
  const account = query<Account>(() => session.account, POLL_MS);
  const postings = query<Page<Posting>>(() => `${session.account}/postings?limit=3`, POLL_MS);
  const isClosed = $derived(account.data?.state === 'closed');
  // A notice of a forced close always comes with a freeze.
  const closure = query<Closure>(() => (isClosed || account.data?.freezes.length ? `${session.account}/closure` : ''), POLL_MS);
  const open = new Query(() => session.account, readOpenItems, PINS_POLL_MS);
  // Each bill is a call to a bank, so these are not polled.
  const cardBills = new Query(() => (account.data && !isClosed ? session.account : ''), readCardBills);
  const pins: Pin[] = $derived([...(open.data?.items ?? []), ...(cardBills.data ?? [])].sort(byUrgency));
  let name = $state('');
  void displayName(session.account).then((known) => (name = known));

  type Shortcut = [route: string, icon: IconName, title: string];
  const first: Shortcut[] = $derived([
    ['scan', 'scan', t('Scan', '扫一扫')],
    ['code', 'barcode', t('Pay', '付款')],
    ['collect', 'qr', t('Receive', '收款')],
    ['transfer', 'transfer', t('Transfer', '转账')],
  ]);
  const second: Shortcut[] = $derived([
    ['top-up', 'in', t('Top up', '充值')],
    ['withdraw', 'out', t('Withdraw', '提现')],
    ['envelopes', 'envelope', t('Envelopes', '红包')],
    ['household', 'home', t('Utilities', '生活缴费')],
    ['score', 'score', t('Pay Score', '支付分')],
  ]);
</script>

{#snippet shortcuts(all: Shortcut[])}
  {#each all as [route, icon, title] (route)}
    <a href="#/{route}"><span class={['disc', icon === 'envelope' && 'red']}><Icon name={icon} /></span>{title}</a>
  {/each}
{/snippet}

<Screen title={name || t('Wallet', '钱包')} tone="jade">
  {#snippet end()}<Language />{/snippet}
  <section class="hero" aria-label={t('Balance', '余额')}>
    <p>{t('Balance', '余额')}</p>
    <p class="figure" aria-busy={!account.data}>{account.data ? money(account.data.available) : '…'}</p>
    {#if account.data?.held.amount}<p>{t(`${money(account.data.held)} more is on hold`, `另有 ${money(account.data.held)} 预授权冻结`)}</p>{/if}
    {#if !isClosed}<div class="shortcuts">{@render shortcuts(first)}</div>{/if}
  </section>
  {#if !isClosed}<div class="card shortcuts">{@render shortcuts(second)}</div>{/if}
  {#if closure.data && closure.data.state !== 'open'}
    <ClosureStatus closure={closure.data} />
    {#if !isClosed}<a class="button" href="#/closing">{closure.data.notice?.objection ? t('Your objection', '查看异议') : t('Object', '提出异议')}</a>{/if}
  {:else if isClosed}
    <div class="card"><Loaded query={closure}>{t('This wallet is closed.', '钱包已注销。')}</Loaded></div>
  {:else if account.data?.freezes.length}
    <p class="warning"><Message text={t('Your wallet is frozen, and cannot pay. Contact customer support to unfreeze it.', '钱包已冻结，暂不能付款。如需解冻，请联系客服。')} /></p>
  {/if}
  <Loaded query={open}><Pins {pins} /></Loaded>
  <h2 class="heading">{t('Notices', '消息')}<a href="#/notices">{t('All notices', '全部消息')}</a></h2>
  <NoticeList count={2} pinned={pins.map(({ subject }) => subject)} />
  <h2 class="heading">{t('Recent', '最近交易')}<a href="#/bills">{t('This month', '本月账单')}</a></h2>
  <Loaded query={postings}>
    {#snippet children({ data })}
      <div class="list">
        {#each data as posting, index (index)}<PostingRow {posting} />{:else}<p class="empty">{t('No payments yet.', '暂无交易。')}</p>{/each}
      </div>
    {/snippet}
  </Loaded>
</Screen>

<style>
  .hero { margin: -1px -1rem -3rem; padding: 0.25rem 1rem 3.5rem; border-radius: 0 0 28px 28px; background: linear-gradient(var(--jade), #084c3c); color: #fff; }
  .hero p { padding-left: 0.15rem; }
  .hero .figure { font-size: 2.5rem; }
  .hero .shortcuts { margin-top: 1rem; }
  .hero .disc { --icon: 1.7rem; width: 3rem; height: 3rem; border-radius: 16px; background: #ffffff24; color: #fff; }
  .shortcuts { display: grid; grid-auto-flow: column; grid-auto-columns: 1fr; padding-inline: 0; }
  .shortcuts a { display: grid; justify-items: center; gap: 0.35rem; font-size: 0.875rem; }
  .card.shortcuts { grid-auto-columns: auto; padding-inline: 0.25rem; }
  .card.shortcuts a { font-size: 0.75rem; }
  h2 { display: flex; justify-content: space-between; }
  h2 a { margin: -0.6rem; padding: 0.6rem; color: var(--jade); }
</style>
