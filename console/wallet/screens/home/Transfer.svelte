<!-- Finds a payee by id, or among those of recent transfers. -->
<script lang="ts">
  import { get, idOf, nameOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { shortId } from '../../../src/text/labels';
  import type { Page, Payee, Posting } from '../../api/resources';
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
    const id = idOf(typed.trim());
    if (!/^acc_[\w.-]{1,64}$/.test(id)) throw new Mistake(t('An account id starts with acc_.', '账号应以 acc_ 开头。'));
    const { account } = await get<Payee>(`${nameOf('accounts', id)}/payee`);
    go(`/pay/${idOf(account)}`);
  }
</script>

<Screen title={t('Transfer', '转账')} back="/">
  <Form verb={t('Continue', '下一步')} run={find}>
    <label class="card">{t('Payee’s account', '收款账号')}<input bind:value={typed} placeholder="acc_…" autocapitalize="off" autocomplete="off" required /></label>
  </Form>
  {#if recent.length}
    <h2 class="heading">{t('Recent', '最近往来')}</h2>
    <div class="list">{#each recent as payee (payee)}<Row icon="person" {payee} note={shortId(idOf(payee))} href="/pay/{idOf(payee)}" />{/each}</div>
  {/if}
</Screen>
