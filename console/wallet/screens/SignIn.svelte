<!-- The way to a session: the tenant's sign-in page or, on the demo, a choice of customers. The route stays as it is. -->
<script lang="ts">
  import { Problem, get, getOptional, post } from '../../src/api/http';
  import { t } from '../../src/state/preferences.svelte';
  import { Query } from '../../src/state/query.svelte';
  import type { Caller, Payee } from '../api/resources';
  import { readSettings } from '../api/settings';
  import { newKey } from '../../src/api/clock';
  import { route } from '../state/route.svelte';
  import { session } from '../state/session.svelte';
  import { caught } from '../text/problems';
  import Icon from '../ui/Icon.svelte';
  import Loaded from '../ui/Loaded.svelte';

  const DEMO_CUSTOMERS = ['acc_lan', 'acc_jun', 'acc_zhou', 'acc_mei'];
  const DEMO_PASSWORD = '246810';
  /** The longest that a session lasts, because a demo's test clock is often advanced. */
  const DEMO_TTL_MS = 86_400_000;

  async function readCustomers() {
    try {
      if (!(await get<Caller>('caller')).is_demo) return [];
    } catch (error) {
      // A gateway with keys refuses the question.
      if (error instanceof Problem && !error.isOpen) return [];
      throw error;
    }
    const found = await Promise.all(DEMO_CUSTOMERS.map(async (alias) => ({ alias, payee: await getOptional<Payee>(`accounts/${alias}/payee`) })));
    return found.flatMap(({ alias, payee }) => (payee ? [{ alias, name: payee.display_name || alias }] : []));
  }

  const ways = new Query(
    () => 'ways',
    async () => {
      const { sign_in_url } = await readSettings();
      return { page: sign_in_url, customers: sign_in_url ? [] : await readCustomers() };
    },
  );

  function withReturn(page: string): string {
    const address = new URL(page, location.href);
    address.searchParams.set('return_to', route.path);
    return address.href;
  }

  let error = $state('');
  async function choose(alias: string) {
    try {
      const { secret } = await post<{ secret: string }>(`accounts/${alias}/sessions`, { label: t('Demo browser', '演示浏览器'), ttl_ms: DEMO_TTL_MS }, newKey());
      session.signIn(secret);
    } catch (thrown) {
      error = caught(thrown);
    }
  }
</script>

<Loaded query={ways}>
  {#snippet children({ page, customers })}
    {#if page}
      <a class="button primary" href={withReturn(page)} rel="noreferrer">{t('Sign in', '登录')}</a>
    {:else if customers.length}
      <h2 class="heading">{t('Choose a demo customer', '选择一位演示用户')}</h2>
      <div class="list">
        {#each customers as { alias, name } (alias)}
          <button class="row" onclick={() => choose(alias)}>
            <span class="disc"><Icon name="person" /></span>
            <span class="grow">{name}<small>{alias}</small></span>
            <Icon name="next" />
          </button>
        {/each}
      </div>
      <p class="note center">{t('The payment password is', '支付密码为')} <b>{DEMO_PASSWORD}</b></p>
      {#if error}<p class="error" role="alert">{error}</p>{/if}
    {:else}
      <p class="note center">{t('To sign in, open the wallet from your provider’s app or website.', '请从服务商的应用或网站进入钱包并登录。')}</p>
    {/if}
  {/snippet}
</Loaded>

<style>
  button { width: 100%; border-radius: 0; background: none; text-align: left; }
</style>
