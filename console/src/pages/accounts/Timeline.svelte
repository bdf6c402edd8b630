<!-- What has happened to the customer, apart from the postings of the statement. -->
<script lang="ts">
  import { get, idOf, withQuery } from '../../api/http';
  import { typeOf } from '../../api/openItems';
  import type { AccountEvent, CreditActivity, Page } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { Query, query } from '../../state/query.svelte';
  import { eventTitle } from '../../text/events';
  import { toneOf } from '../../text/labels';
  import { money } from '../../text/money';
  import { time } from '../../text/time';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Pager from '../../ui/Pager.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Party from '../../ui/Party.svelte';

  const [EVENTS_MAX, ROWS] = [500, 6];
  /** The steps that every payment takes would hide the rest. */
  const ROUTINE = /^(authorization\.|risk\.allowed|customer\.changed|(envelope|offer|charge)\.created)|\.(funding|under_way|paying)$/;

  let { account }: { account: string } = $props();
  const title = $derived(t('Timeline', '动态'));
  const events = query<Page<AccountEvent>>(() => withQuery('events', { account, without_postings: true, limit: EVENTS_MAX }));
  const all = $derived((events.data?.data ?? []).filter((event) => !ROUTINE.test(typeOf(event))));
  let index = $state(0);
  const shown = $derived(all.slice(index * ROWS, (index + 1) * ROWS));
  const hasNext = $derived(all.length > (index + 1) * ROWS);

  // The event of a purchase on credit names the line, and only its activity has the merchant.
  const purchases = $derived(shown.flatMap((event) => (typeOf(event) === 'credit_purchase.done' && event.data.credit?.activity) || []));
  const payees = new Query(
    () => purchases.join(' '),
    async () => Object.fromEntries(await Promise.all(purchases.map(async (name) => [name, (await get<CreditActivity>(name)).payee] as const))),
  );
</script>

<Panel {title}>
  <Loaded query={events}>
    {#snippet children({ has_more })}
      <ol>
        {#each shown as event (event.id)}
          {const { subject, data } = $derived(event)}
          {const type = $derived(typeOf(event))}
          <li class={toneOf(type.slice(type.indexOf('.') + 1))}>
            <p>
              <Name name={subject === account ? '' : subject} text={eventTitle(type)} />
              {#if data.credit?.days_past_due}<span class="muted">{t(`day ${data.credit.days_past_due}`, `第 ${data.credit.days_past_due} 天`)}</span>{/if}
            </p>
            <p class="number">{data.amount?.amount ? money(data.amount) : ''}</p>
            <p class="note">
              <span class="when">{time(event.time).slice(0, 16)}</span>
              {#if subject.includes('/credit-lines/')}<span class="when">{idOf(subject)}</span>{/if}
              <Party name={payees.data?.[data.credit?.activity ?? ''] ?? subject} self={account} isOptional />
            </p>
          </li>
        {/each}
      </ol>
      {#if has_more && !hasNext}<p class="note">{t('For older events, run', '更早的事件请运行')} <code>paycore event list</code></p>{/if}
    {/snippet}
  </Loaded>
  <Pager {title} {index} {hasNext} onturn={(next) => (index = next)} />
</Panel>

<style>
  li { position: relative; display: grid; grid-template-columns: minmax(0, 1fr) auto; column-gap: 1rem; margin-left: 4px; padding: 0 0 0.6rem 1rem; border-left: 1px solid var(--rule); }
  li:last-child { padding-bottom: 0; border-color: transparent; }
  li::before { content: ''; position: absolute; top: 0.45rem; left: -5px; width: 9px; height: 9px; border-radius: 50%; background: var(--edge); }
  .good::before { background: var(--good); }
  .bad::before { background: var(--bad); }
  .note { grid-column: 1 / -1; overflow-wrap: anywhere; }
  .when { margin-right: 0.5rem; }
</style>
