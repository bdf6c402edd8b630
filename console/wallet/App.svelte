<script lang="ts">
  import { untrack } from 'svelte';
  import { t } from '../src/state/preferences.svelte';
  import PasskeyOffer from './pay/PasskeyOffer.svelte';
  import PasswordSheet from './pay/PasswordSheet.svelte';
  import { offer } from './pay/offer.svelte';
  import { sheet } from './pay/sheet.svelte';
  import { FOR_OPEN_WALLETS, screenOf } from './screens';
  import SignIn from './screens/SignIn.svelte';
  import WhileOpen from './screens/WhileOpen.svelte';
  import Checkout from './screens/checkout/Checkout.svelte';
  import { linkOf, route } from './state/route.svelte';
  import { session } from './state/session.svelte';
  import Language from './ui/Language.svelte';
  import Screen from './ui/Screen.svelte';
  import Status from './ui/Status.svelte';
  import Tabs from './ui/Tabs.svelte';

  session.start();
  $effect(() => void (document.documentElement.lang = t('en', 'zh-CN')));
  $effect(() => {
    void session.account;
    untrack(() => sheet.reset());
  });
  $effect(() => {
    void route.path;
    scrollTo(0, 0);
    // The back button must not leave a question behind whose screen is gone.
    untrack(() => sheet.stage === 'password' && sheet.close());
  });
  const Current = $derived(screenOf(route.screen, route.id));
</script>

{#if sheet.isWaiting}
  <aside class="warning">
    <span class="grow">{t('The result of a payment is not known yet.', '有一笔交易尚未查到结果。')}</span>
    <button class="small primary" onclick={() => sheet.resume()}>{t('Check', '查询')}</button>
  </aside>
{/if}

{#key `${session.account} ${route.path}`}
  {#if session.state === 'loading'}
    <main><p class="empty" aria-busy="true">{t('Loading…', '加载中…')}</p></main>
  {:else if session.state === 'failed'}
    <Screen title={t('Wallet', '钱包')}>
      <Status tone="warn" title={t('The wallet cannot be reached', '暂时无法连接钱包')} />
      <button class="primary" onclick={() => session.resume()}>{t('Try again', '重试')}</button>
    </Screen>
  {:else if route.screen === 'checkout' && route.id && (session.account || linkOf(route.id))}
    <Checkout id={route.id} />
  {:else if !session.account}
    <Screen title={t('Wallet', '钱包')}>
      {#snippet end()}<Language />{/snippet}
      <div class="card">
        {#if session.state === 'closed'}
          <Status tone="good" title={t('This wallet is closed.', '钱包已注销。')} text={t('Any remaining balance has been paid to your card, and you are signed out.', '注销时如有余额，已转入你的银行卡。你已退出登录。')} />
        {:else if session.state === 'ended'}
          <Status tone="warn" title={t('You are signed out', '你已退出登录')} text={t('The session has expired or was ended. A new password ends every session.', '登录已过期或已被终止。修改密码后，所有设备都需重新登录。')} />
        {:else}
          <div class="welcome"><h2>{t('Pay, borrow and send red envelopes.', '付款、借款、发红包')}</h2></div>
        {/if}
      </div>
      <SignIn />
    </Screen>
  {:else if Current}
    {#if FOR_OPEN_WALLETS.includes(route.screen)}<WhileOpen><Current id={route.id} /></WhileOpen>{:else}<Current id={route.id} />{/if}
    <Tabs />
  {:else}
    <Screen title={t('Wallet', '钱包')} back="/"><Status tone="warn" title={t('There is no such page', '页面不存在')} /></Screen>
  {/if}
{/key}

{#if sheet.shown}<PasswordSheet shown={sheet.shown} />{:else if offer.stage !== 'none'}<PasskeyOffer />{/if}

<style>
  aside { display: flex; align-items: center; gap: 0.5rem; border-radius: 0; }
  .welcome { margin: -1rem; padding: 4.5rem 1.25rem 1.25rem; border-radius: 16px; background: linear-gradient(135deg, #084c3c, var(--jade)); color: #fff; }
</style>
