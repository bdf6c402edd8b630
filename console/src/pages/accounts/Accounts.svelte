<script lang="ts">
  import { openAccount } from '../../actions/accounts';
  import { withQuery } from '../../api/http';
  import type { Account } from '../../api/resources';
  import { aliases } from '../../state/aliases.svelte';
  import { t } from '../../state/preferences.svelte';
  import { go, searchHref } from '../../state/route.svelte';
  import { money } from '../../text/money';
  import { date } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Name from '../../ui/Name.svelte';
  import Paged from '../../ui/Paged.svelte';
  import Party from '../../ui/Party.svelte';
  import AccountDetail from './AccountDetail.svelte';

  let { title, id }: { title: string; id: string } = $props();
  let search = $state('');
  let filter = $state<Record<string, string>>({});

  const term = $derived(search.trim());
  const matches = $derived(term ? aliases.all.filter(({ alias }) => alias.includes(term)).slice(0, 12) : []);

  function submit(event: SubmitEvent) {
    event.preventDefault();
    const [, key, value] = /^([^=]+)=(.*)$/.exec(term) ?? [];
    filter = key && value ? { [`metadata[${key}]`]: value } : {};
    if (!term || key) return;
    if (term.startsWith('acc_')) go('accounts', term);
    else location.hash = searchHref(term);
  }
</script>

{#if id}
  <AccountDetail {id} back={title} />
{:else}
  <Heading {title}><Act action={openAccount()} look="primary" /></Heading>
  <div class="box stack">
    <form class="filters" role="search" onsubmit={submit}>
      <label>{t('Phone, handle, alias, id, or metadata as key=value', '手机号、用户名、别名、ID，或元数据 key=value')}<input type="search" autocapitalize="off" bind:value={search} /></label>
      <button>{t('Search', '搜索')}</button>
    </form>
    {#if matches.length}
      <ul class="row" aria-label={t('Matching aliases', '匹配的别名')}>
        {#each matches as { alias, account } (alias)}<li><Name name={account} /></li>{/each}
      </ul>
    {/if}
    <Paged
      {title}
      path={withQuery('accounts', filter)}
      headings={[t('Account', '账户'), t('State', '状态'), t('#Available', '#可用余额'), t('#Held', '#预授权占用'), t('Memo', '备注'), t('Opened', '开户日期')]}
    >
      {#snippet row(account: Account)}
        <th scope="row"><Party name={account.name} /></th>
        <td><Badge value={account.freezes.length ? 'frozen' : account.state} /></td>
        <td class="number">{money(account.available)}</td>
        <td class="number muted">{money(account.held)}</td>
        <td class="prose">{account.memo}</td>
        <td class="muted">{date(account.create_time)}</td>
      {/snippet}
    </Paged>
  </div>
{/if}
