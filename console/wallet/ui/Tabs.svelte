<script lang="ts">
  import { t } from '../../src/state/preferences.svelte';
  import { route } from '../state/route.svelte';
  import Icon, { type IconName } from './Icon.svelte';

  const tabs: [screen: string, icon: IconName, title: string][] = $derived([
    ['', 'home', t('Home', '首页')],
    ['cards', 'card', t('Cards', '卡包')],
    ['credit', 'credit', t('Credit', '信用')],
    ['bills', 'bill', t('Bills', '账单')],
    ['me', 'person', t('Me', '我的')],
  ]);
</script>

{#if tabs.some(([screen]) => screen === route.screen)}
  <nav aria-label={t('Wallet', '钱包')}>
    {#each tabs as [screen, icon, title] (screen)}
      <a href="#/{screen}" aria-current={screen === route.screen ? 'page' : undefined}><Icon name={icon} />{title}</a>
    {/each}
  </nav>
{/if}

<style>
  nav {
    position: fixed; inset: auto 0 0; display: flex; max-width: var(--width); margin: auto; padding-bottom: env(safe-area-inset-bottom);
    border-top: 1px solid var(--rule); background: var(--card);
  }
  a { flex: 1; display: grid; justify-items: center; padding: 0.55rem 0 0.4rem; color: var(--muted); font-size: 0.75rem; }
  [aria-current] { color: var(--jade); font-weight: 700; }
</style>
