<!-- The events of one payment, and what the endpoints remember of their delivery. -->
<script lang="ts">
  import { get, getOptional, idOf, withQuery } from '../../api/http';
  import type { Endpoint, Event, Page } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { time } from '../../text/time';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';
  import DeliveryResult from '../webhooks/DeliveryResult.svelte';

  /** The API has no index by subject, so this many events of each account are searched. */
  const EVENTS_MAX = 200;
  const ACCOUNTS_MAX = 4;

  let { subject, accounts, since }: { subject: string; accounts: string[]; since: string } = $props();
  const title = $derived(t('Events and webhooks', '事件与回调'));

  async function load() {
    const parties = [...new Set(accounts)].filter((name) => name.startsWith('accounts/')).slice(0, ACCOUNTS_MAX);
    const [pages, endpoints] = await Promise.all([
      Promise.all(parties.map((account) => get<Page<Event>>(withQuery('events', { account, since, oldest_first: true, limit: EVENTS_MAX })))),
      Promise.all(['endpoint', ...parties.map((account) => `${account}/endpoint`)].map(getOptional<Endpoint>)),
    ]);
    const events = pages.flatMap((page) => page.data).filter((event) => event.subject === subject);
    const rows = events.map((event) => ({
      event,
      deliveries: endpoints.flatMap((endpoint) => endpoint?.deliveries.findLast((delivery) => delivery.event === event.id) ?? []),
    }));
    return { rows, isPartial: pages.some((page) => page.has_more) };
  }

  const found = new Query(() => subject, load, 5000);
</script>

<Panel {title}>
  <Loaded query={found}>
    {#snippet children({ rows, isPartial })}
      <Table {title} {rows} headings={[t('Time', '时间'), t('Type', '类型'), t('Account', '账户'), t('Event', '事件'), t('Latest delivery', '最近投递')]}>
        {#snippet row({ event, deliveries })}
          <td class="muted">{time(event.time)}</td>
          <td><code>{event.type.replace(/^paycore\.|\.v1$/g, '')}</code></td>
          <td><Name name={event.source} /></td>
          <td class="muted">{idOf(event.id)}</td>
          <td>{#each deliveries as delivery, index (index)}<DeliveryResult {delivery} />{:else}<span class="muted">{t('None on record', '无记录')}</span>{/each}</td>
        {/snippet}
      </Table>
      {#if isPartial}<p class="note">{t('Later events may be missing.', '较晚的事件可能未列出。')}</p>{/if}
    {/snippet}
  </Loaded>
</Panel>
