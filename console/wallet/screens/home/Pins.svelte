<!-- What needs doing: one row for each open debt, bill or offer, until it is dealt with. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { money } from '../../../src/text/money';
  import Row from '../../ui/Row.svelte';
  import { type Pin, describePin } from './pins';

  let { pins }: { pins: Pin[] } = $props();
  /** Each row reads a name, and a session's requests are limited. */
  const ROWS = 6;
  let rows = $state(ROWS);
  const title = $derived(t('To do', '待办'));
</script>

{#if pins.length}
  <h2 class="heading">{title}</h2>
  <section class="list" aria-label={title}>
    {#each pins.slice(0, rows) as pin (pin.subject)}
      <Row {...describePin(pin)} payee={pin.party} end={pin.amount && money(pin.amount)} tone={pin.isLate ? 'late' : 'waiting'} />
    {/each}
  </section>
  {#if pins.length > rows}<button onclick={() => (rows += ROWS)}>{t(`Show more (${pins.length - rows})`, `显示更多（${pins.length - rows}）`)}</button>{/if}
{/if}
