<!-- Finds a payee by phone number, handle or id, or among those of recent transfers. -->
<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { shortId } from '../../../src/text/labels';
  import { findPayee } from '../../api/payees';
  import type { Page, Posting } from '../../api/resources';
  import { go } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { Mistake } from '../../text/problems';
  import Form from '../../ui/Form.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';

  const RECENT_MAX = 8;
  const postings = query<Page<Posting>>(() => `${session.account}/postings?kind=transfer&limit=100`);
  const others = $derived((postings.data?.data ?? []).filter((posting) => !posting.exact_kind).map((posting) => posting.counter_account));
  const recent = $derived([...new Set(others)].filter((name) => name.startsWith('accounts/')).slice(0, RECENT_MAX));
  let typed = $state('');

  async function find() {
    const { account } = await findPayee(typed);
    if (account === session.account) throw new Mistake(t('That is your own wallet.', '不能向自己转账。'));
    go(`/pay/${idOf(account)}`);
  }
</script>

<Screen title={t('Transfer', '转账')} back="/">
  <Form verb={t('Continue', '下一步')} run={find}>
    <label class="card">{t('Phone number, handle or account', '手机号、用户名或账号')}<input bind:value={typed} spellcheck="false" autocapitalize="off" autocomplete="off" required /></label>
  </Form>
  {#if recent.length}
    <h2 class="heading">{t('Recent', '最近往来')}</h2>
    <div class="list">{#each recent as payee (payee)}<Row icon="person" {payee} note={shortId(idOf(payee))} href="/pay/{idOf(payee)}" />{/each}</div>
  {/if}
</Screen>
