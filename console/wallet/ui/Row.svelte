<!-- A line of a list. With `href` it is a link. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon, { type IconName } from './Icon.svelte';
  import Name from './Name.svelte';

  interface Props {
    title?: string;
    /** An account or a charge whose payee's name is the title. */
    payee?: string;
    note?: string;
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
  let { title, payee, note, end, isIncome, isVoid, icon, href, isDense, children }: Props = $props();
</script>

<svelte:element this={href ? 'a' : 'div'} class="row" href={href && `#${href}`}>
  {#if icon}<span class={['disc', icon === 'envelope' && 'red']}><Icon name={icon} /></span>{/if}
  <span class={['grow', isDense && 'dense']}>
    {#if payee}<Name of={payee} />{:else}{title}{/if}
    {#if note}<small>{note}</small>{/if}
  </span>
  {#if end && isVoid}<s class="end">{end}</s>{:else if end}<span class={['end', isIncome && 'income']}>{end}</span>{/if}
  {@render children?.()}
  {#if href && !isDense}<span class="arrow"><Icon name="next" /></span>{/if}
</svelte:element>

<style>
  .dense, .dense small { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
  s.end { color: var(--muted); font-weight: 400; }
  .income { color: var(--jade); }
  .arrow { --icon: 1rem; display: flex; margin-left: -0.3rem; color: var(--muted); }
</style>
