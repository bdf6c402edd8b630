<!-- The events of one payment, and what the endpoints remember of their delivery. -->
<script lang="ts">
  import { getOptional, idOf } from '../../api/http';
  import type { Endpoint } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { time } from '../../text/time';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';
  import DeliveryResult from '../webhooks/DeliveryResult.svelte';
  import { EventSearch, type Expected } from './eventSearch';

  let { subject, expected }: { subject: string; expected: Expected[] } = $props();
  // svelte-ignore state_referenced_locally (each payment gets a page of its own)
  const search = new EventSearch(subject);
  const title = $derived(t('Events and webhooks', '事件与回调'));

  async function load() {
    const { events, isPartial } = await search.run(expected);
    const paths = new Set(['endpoint', ...events.map(({ source }) => `${source}/endpoint`)]);
    const endpoints = await Promise.all([...paths].map(getOptional<Endpoint>));
    const rows = events.map((event) => ({
      event,
      deliveries: endpoints.flatMap((endpoint) => endpoint?.deliveries.findLast((delivery) => delivery.event === event.id) ?? []),
    }));
    return { rows, isPartial };
  }

  const found = new Query(() => JSON.stringify(expected), load, 5000);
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
          <td>{#each deliveries as delivery, index (index)}<DeliveryResult {delivery} />{:else}<span class="muted">{t('Not among the latest attempts', '不在最近的投递记录中')}</span>{/each}</td>
        {/snippet}
      </Table>
      {#if isPartial}<p class="note">{t('Some events are not shown: they were not among the 10,000 that were searched.', '部分事件未列出：已搜索的 10,000 个事件中没有找到。')}</p>{/if}
    {/snippet}
  </Loaded>
</Panel>
