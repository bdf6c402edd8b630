<!-- A screen with its title bar. `back` is the screen above it. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { t } from '../../src/state/preferences.svelte';
  import Icon from './Icon.svelte';

  let { title, back, tone, end, children }: { title: string; back?: string; tone?: 'jade' | 'red'; end?: Snippet; children: Snippet } = $props();
</script>

<svelte:head><title>{title}</title></svelte:head>

<header class={tone}>
  {#if back}<a class="button plain" href="#{back}" aria-label={t('Back', '返回')}><Icon name="back" /></a>{/if}
  <h1 class={{ 'is-top': !back }}>{title}</h1>
  {@render end?.()}
</header>
<main class="stack">{@render children()}</main>

<style>
  header { position: sticky; top: 0; z-index: 1; display: flex; align-items: center; min-height: 3.5rem; padding: 0 0.4rem; background: var(--page); }
  .jade { background: var(--jade); color: #fff; }
  .red { background: var(--red); color: #fff; }
  h1 { flex: 1; min-width: 0; overflow: hidden; font-size: 1.1rem; text-overflow: ellipsis; white-space: nowrap; }
  .is-top { padding-left: 0.75rem; font-size: 1.25rem; }
  main { padding: 0 1rem 6rem; }
</style>
