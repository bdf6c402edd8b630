<script lang="ts">
  import { get, withQuery } from '../../api/http';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { time } from '../../text/time';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import CurrencyLines, { type Section } from './CurrencyLines.svelte';

  interface Report { from: string; to: string; cut_time: string; currencies: Section[] }

  let { title }: { title: string } = $props();
  const form = $state({ from: '', to: '', group_by: '' });
  let shown = $state({ ...form });
  const report = new Query(() => withQuery('trial-balance', shown), (path) => get<Report>(path, { 'Grpc-Timeout': '60S' }));

  function submit(event: SubmitEvent) {
    event.preventDefault();
    shown = { ...form };
    report.reload();
  }
</script>

<Heading {title} />
<form class="box filters" onsubmit={submit}>
  <label>{t('First day', '起始日')}<input type="date" bind:value={form.from} /></label>
  <label>{t('Last day', '截止日')}<input type="date" bind:value={form.to} /></label>
  <label>{t('Group by metadata key', '按元数据键分组')}<input autocapitalize="off" bind:value={form.group_by} /></label>
  <button>{t('Show', '查询')}</button>
</form>
<Loaded query={report}>
  {#snippet children({ from, to, cut_time, currencies })}
    <p class="note">{t(`${from} to ${to} by value date, as booked at ${time(cut_time)}`, `${from} 至 ${to}，按起息日，记账截至 ${time(cut_time)}`)}</p>
    {#each currencies as section (section.currency_code)}
      <CurrencyLines {section} key={shown.group_by} />
    {:else}
      <p class="empty">{t('There are no accounts.', '暂无账户。')}</p>
    {/each}
  {/snippet}
</Loaded>
