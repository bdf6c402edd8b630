<script lang="ts">
  import { dialog } from './actions/dialog.svelte';
  import type { Caller } from './api/resources';
  import { pagesOf } from './pages';
  import { aliases, loadAliases } from './state/aliases.svelte';
  import { t } from './state/preferences.svelte';
  import { Query } from './state/query.svelte';
  import { href, route } from './state/route.svelte';
  import ActionDialog from './ui/ActionDialog.svelte';
  import Brand from './ui/Brand.svelte';
  import CallerMenu from './ui/CallerMenu.svelte';
  import Preferences from './ui/Preferences.svelte';
  import SearchBox from './ui/SearchBox.svelte';
  import Unfinished from './ui/Unfinished.svelte';

  const MESSAGE_MS = 10_000;
  const ALIASES_EVERY_MS = 60_000;

  let { caller }: { caller: Caller } = $props();
  let main: HTMLElement;
  let menu: HTMLElement;

  const pages = $derived(pagesOf(caller));
  const page = $derived(pages.find(({ path }) => path === route.page) ?? pages[0]);
  const names = new Query(() => 'aliases', loadAliases, ALIASES_EVERY_MS);

  $effect.pre(() => {
    aliases.all = names.data ?? [];
  });
  $effect(() => {
    document.title = `${page?.title} · paycore`;
    // On a phone the menu scrolls sideways.
    const current = menu.querySelector<HTMLElement>('[aria-current]');
    if (current) menu.scrollLeft = current.offsetLeft - (menu.clientWidth - current.offsetWidth) / 2;
  });
  $effect(() => {
    if (!dialog.message) return;
    const timer = setTimeout(() => (dialog.message = ''), MESSAGE_MS);
    return () => clearTimeout(timer);
  });
  // A dialog's command line names accounts by alias, and an alias can be moved.
  $effect(() => dialog.intent && names.reload());
  $effect(() => () => dialog.reset());

  /** As after a page load, the keyboard continues at the top of the new content. */
  function startOver() {
    main.focus();
    scrollTo(0, 0);
  }
</script>

<svelte:window onhashchange={startOver} />

<div class="shell">
  <header>
    <button class="skip" onclick={startOver}>{t('Skip to the content', '跳到正文')}</button>
    <div class="top"><Brand /><SearchBox /></div>
    <nav aria-label={t('Pages', '页面')} bind:this={menu}>
      {#each pages.filter(({ icon }) => icon) as { path, title, icon } (path)}
        <a href={href(path)} aria-current={path === page?.path ? 'page' : undefined}>
          <svg viewBox="0 0 24 24" aria-hidden="true"><path d={icon} /></svg>{title}
        </a>
      {/each}
    </nav>
  </header>
  <main class="stack" tabindex="-1" bind:this={main}>
    <Unfinished />
    {#if page}
      {#key route.id}<page.component title={page.title} id={route.id} />{/key}
    {/if}
  </main>
  <footer class="stack tight">
    <CallerMenu {caller} />
    <Preferences />
  </footer>
</div>

{#if dialog.intent}
  {#key dialog.intent}<ActionDialog intent={dialog.intent} />{/key}
{/if}
<div class="message" role="status">{#if dialog.message}<p>{dialog.message}</p>{/if}</div>
<datalist id="accounts">
  {#each aliases.all.slice(0, 200) as { alias } (alias)}<option value={alias}></option>{/each}
</datalist>

<style>
  header, footer { padding: 1rem; }
  header { display: grid; gap: 0.8rem; grid-template-columns: minmax(0, 1fr); align-content: start; padding-bottom: 0; }
  main { padding: 1rem; }
  .top { display: grid; gap: 1rem; grid-template-columns: auto minmax(0, 1fr); align-items: center; }
  nav { display: flex; gap: 2px; padding: 4px; margin: -4px; overflow-x: auto; }
  nav a { display: flex; align-items: center; gap: 0.6rem; padding: 0.5rem 0.6rem; border-radius: 6px; font-weight: 500; text-decoration: none; white-space: nowrap; }
  nav a[aria-current] { background: var(--accent-wash); color: var(--accent); }
  nav svg { flex: none; width: 1.1rem; fill: none; stroke: currentColor; stroke-width: 1.7; stroke-linecap: round; stroke-linejoin: round; }
  .skip { position: absolute; top: 0.5rem; left: 0.5rem; }
  .skip:not(:focus) { clip-path: inset(50%); }
  .message { position: fixed; inset: auto 1rem 1.5rem; display: grid; justify-content: center; pointer-events: none; }
  .message p { padding: 0.6rem 1.1rem; border-radius: 8px; background: var(--ink); color: var(--paper); }

  @media (min-width: 56rem) {
    .shell { min-height: 100vh; padding-left: 14.5rem; }
    header { position: fixed; inset: 0 auto 0 0; width: 14.5rem; gap: 1rem; padding-top: 1.6rem; border-right: 1px solid var(--rule); background: var(--surface); }
    .top { grid-template-columns: minmax(0, 1fr); }
    nav { flex-direction: column; }
    main { max-width: 78rem; margin: 0 auto; padding: 1.5rem 2rem 3rem; }
    footer { position: fixed; bottom: 0; left: 0; width: 14.5rem; }
  }
  @media (min-width: 56rem) and (max-height: 45rem) {
    footer { position: static; width: auto; padding: 0 2rem 1rem; }
    header { overflow-y: auto; }
  }
</style>
