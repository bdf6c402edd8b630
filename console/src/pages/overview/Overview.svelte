<script lang="ts">
  import type { Clock } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { session } from '../../state/session.svelte';
  import { date, plusDays } from '../../text/time';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Balances from './Balances.svelte';
  import Books from './Books.svelte';
  import Sales from './Sales.svelte';
  import Volume from './Volume.svelte';

  let { title }: { title: string; id: string } = $props();
  let length = $state(7);
  const clock = query<Clock>(() => 'clock');
</script>

<Heading {title}>
  <select aria-label={t('Period', '时间范围')} bind:value={length}>
    <option value={1}>{t('Today', '今天')}</option>
    {#each [7, 30] as days (days)}<option value={days}>{t(`Last ${days} days`, `近 ${days} 天`)}</option>{/each}
  </select>
</Heading>
<Loaded query={clock}>
  {#snippet children({ time })}
    {const days = $derived(Array.from({ length }, (_, index) => plusDays(date(time), index + 1 - length)))}
    <Volume {days} />
    <div class="columns">
      <Sales since={days[0] ?? ''} />
      <Balances />
    </div>
    {#if session.isOperator}<Books />{/if}
  {/snippet}
</Loaded>
