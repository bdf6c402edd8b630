<!-- A table that scrolls sideways on a narrow screen. A heading that starts with `#` is that of a column of numbers. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import { t } from '../state/preferences.svelte';

  let { title, headings, rows, row }: { title: string; headings: string[]; rows: T[]; row: Snippet<[T]> } = $props();
</script>

{#if rows.length}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard must be able to scroll it) -->
  <div role="group" aria-label={title} tabindex="0">
    <table aria-label={title}>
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
        {#each rows as item, index (index)}<tr>{@render row(item)}</tr>{/each}
      </tbody>
    </table>
  </div>
{:else}
  <p class="empty">{t('Nothing here.', '暂无记录。')}</p>
{/if}

<style>
  div { position: relative; overflow-x: auto; }
</style>
