<!-- A table. Where its columns do not fit, each row becomes a block of labelled cells.
  A heading that starts with `#` is that of a column of numbers. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import { t } from '../state/preferences.svelte';

  let { title, headings, rows, row }: { title: string; headings: string[]; rows: T[]; row: Snippet<[T]> } = $props();
  let width = $state(0);
  /** The width that the columns needed when they last did not fit. */
  let needed = $state(0);
  const isStacked = $derived(width < needed);

  function watchOverflow(table: HTMLElement) {
    const observer = new ResizeObserver(() => {
      // A change of layout inside the callback would be reported as an error.
      requestAnimationFrame(() => {
        if (!isStacked && table.offsetWidth > width + 1) needed = table.offsetWidth;
      });
    });
    for (const element of [table, table.parentElement ?? table]) observer.observe(element);
    return () => observer.disconnect();
  }

  function labelCells({ cells }: HTMLTableRowElement) {
    headings.forEach((heading, index) => cells[index]?.setAttribute('data-label', heading.replace(/^#/, '')));
  }
</script>

{#if rows.length}
  {#if isStacked && headings[0] === title}<h3>{title}</h3>{/if}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard must be able to scroll it) -->
  <div role="group" aria-label={title} tabindex="0" bind:clientWidth={width}>
    <table aria-label={title} class={{ stacked: isStacked }} {@attach watchOverflow}>
      <thead>
        <tr>
          {#each headings as heading, index (index)}
            <th scope="col" class={{ number: heading.startsWith('#') }}>
              {#if heading}{heading.replace(/^#/, '')}{:else}<span class="unseen">{t('Actions', '操作')}</span>{/if}
            </th>
          {/each}
        </tr>
      </thead>
      <tbody>
        {#each rows as item, index (index)}<tr {@attach labelCells}>{@render row(item)}</tr>{/each}
      </tbody>
    </table>
  </div>
{:else}
  <p class="empty">{t('Nothing here.', '暂无记录。')}</p>
{/if}

<style>
  div { position: relative; overflow-x: auto; }
  .stacked, .stacked tbody { display: block; }
  .stacked thead { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); }
  .stacked tbody tr { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0.2rem 1rem; padding: 0.65rem 0; }
  .stacked tbody tr > :global(*) { width: auto; min-width: 0; max-width: 100%; padding: 0; text-align: left; white-space: normal; overflow-wrap: anywhere; }
  .stacked tbody tr > :global(:first-child) { flex-basis: 100%; }
  .stacked tbody tr > :global(:empty) { display: none; }
  .stacked tbody tr > :global(.number) { font-weight: 600; }
  .stacked tbody tr > :global(:not([data-label=''], :first-child)::before) { content: attr(data-label) / ''; display: inline-block; margin-right: 0.4rem; color: var(--muted); font-size: 0.75rem; font-weight: 400; }
</style>
