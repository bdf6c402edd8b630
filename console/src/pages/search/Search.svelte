<script lang="ts">
  import type { Account } from '../../api/resources';
  import { SHORT_ID, search } from '../../api/search';
  import { aliases } from '../../state/aliases.svelte';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { route, searchHref } from '../../state/route.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Party from '../../ui/Party.svelte';
  import Customer from './Customer.svelte';
  import Result from './Result.svelte';

  const SIMILAR_MAX = 12;

  let { title }: { title: string; id: string } = $props();
  const { q: term = '', merchant = '' } = $derived(route.parameters);
  let typed = $derived(merchant);

  const findings = new Query(() => term && searchHref(term, merchant), () => search(term, merchant));
  const similar = $derived(
    aliases.all
      .filter(({ alias, account }) => alias.toLowerCase().includes(term.toLowerCase()) && !findings.data?.found.some(({ name }) => name === account))
      .slice(0, SIMILAR_MAX),
  );

  function submit(event: SubmitEvent) {
    event.preventDefault();
    location.hash = searchHref(term, typed.trim());
  }
</script>

<Heading {title} />
{#if term}
  <p class="note term">{t(`Results for ${term}`, `${term} 的搜索结果`)}</p>
  <Loaded query={findings}>
    {#snippet children({ found })}
      {#each found as resource (resource.name)}
        {#if /^accounts\/[^/]+$/.test(resource.name)}<Customer account={resource as unknown as Account} />{:else}<Result {resource} />{/if}
      {:else}
        <p class="box empty">{t('Nothing matches exactly. Try a phone number with and without its country code.', '没有完全匹配的结果。手机号可尝试加上或去掉国家代码。')}</p>
      {/each}
    {/snippet}
  </Loaded>
  {#if findings.data?.isCut && SHORT_ID.test(term)}
    <p class="box muted">{t('Only the newest 5,000 accounts were searched. The payment’s page in the wallet has the whole id.', '仅查找了最新的 5,000 个账户。钱包的交易详情页有完整账号。')}</p>
  {:else if findings.data?.isCut || merchant}
    <form class="box filters" onsubmit={submit}>
      <p class="muted">
        {t(
          'Without a merchant, the search shows 20 matches among the newest 5,000 charges, refunds and service orders. With one, it finds an order of any age.',
          '不指定商户时，仅在最新的各 5,000 笔收款单、退款和服务订单中查找，最多显示 20 项。指定商户后可查找任意时间的订单。',
        )}
      </p>
      <label>{t('Merchant', '商户账户')}<input list="accounts" autocomplete="off" autocapitalize="off" bind:value={typed} /></label>
      <button>{t('Search again', '重新搜索')}</button>
    </form>
  {/if}
  {#if similar.length && (findings.data || findings.problem)}
    <Panel title={t('Similar aliases', '相似的别名')}>
      <ul class="row">{#each similar as { alias, account } (alias)}<li><Party name={account} /></li>{/each}</ul>
    </Panel>
  {/if}
{:else}
  <p class="box empty">{t('Type an id, a phone number, a handle, an alias or an order number into the search box.', '请在搜索框中输入手机号、用户名、ID、别名或订单号。')}</p>
{/if}

<style>
  .term { margin-top: -0.7rem; overflow-wrap: anywhere; }
  form p { flex-basis: 100%; }
  ul { column-gap: 1.2rem; }
</style>
