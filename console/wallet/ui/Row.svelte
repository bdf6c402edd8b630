<!-- A line of a list. With `href` it is a link. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon, { type IconName } from './Icon.svelte';
  import Name from './Name.svelte';

  interface Props {
    title?: string;
    /** An account or an order whose other side's name takes the title's place. */
    payee?: string;
    /** The same, for a name that begins the note. */
    about?: string;
    note?: string;
    /** A date and a time, in the arrow's place. */
    when?: string;
    tone?: 'late' | 'waiting' | 'bad';
    end?: string;
    isIncome?: boolean;
    /** The amount did not move, or no longer counts. */
    isVoid?: boolean;
    icon?: IconName;
    href?: string;
    /** For long lists: no arrow, and texts are cut to one line. */
    isDense?: boolean;
    children?: Snippet;
  }
  let { title, payee, about, note, when, tone, end, isIncome, isVoid, icon, href, isDense, children }: Props = $props();
</script>

<svelte:element this={href ? 'a' : 'div'} class={['row', tone]} href={href && `#${href}`}>
  {#if icon}<span class={['disc', icon === 'envelope' && 'red']}><Icon name={icon} /></span>{/if}
  <span class={['grow', isDense && 'dense']}>
    {#if payee}<Name of={payee} otherwise={title} />{:else}{title}{/if}
    {#if about || note}<small>{#if about}<b><Name of={about} after={note && ' · '} /></b>{/if}{note}</small>{/if}
  </span>
  {#if end && isVoid}<s class="end">{end}</s>{:else if end}<span class={['end', isIncome && 'income']}>{end}</span>{/if}
  {@render children?.()}
  {#if when}<small class="when">{when}</small>{:else if href && !isDense}<span class="arrow"><Icon name="next" /></span>{/if}
</svelte:element>

<style>
  .dense, .dense small { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
  b { color: var(--ink); font-weight: 500; }
  .waiting .disc { background: var(--warn-wash); color: var(--amber); }
  :is(.late, .bad) .disc { background: var(--bad-wash); color: #ab2622; }
  .late :is(small, .end) { color: #ab2622; }
  .when { flex: none; width: min-content; font-size: 0.75rem; text-align: right; white-space: pre; }
  s.end { color: var(--muted); font-weight: 400; }
  .income { color: var(--jade); }
  .arrow { --icon: 1rem; display: flex; margin-left: -0.3rem; color: var(--muted); }
</style>
