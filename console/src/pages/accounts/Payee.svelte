<script lang="ts">
  import { setHandle, setPayee } from '../../actions/credentials';
  import type { Account, Payee } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import type { Query } from '../../state/query.svelte';
  import Act from '../../ui/Act.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { account, payee }: { account: Account; payee: Query<Payee> } = $props();
</script>

<Panel title={t('What payers see', '付款方可见的信息')}>
  {#snippet tools()}{#if payee.data}<Act action={setPayee(account, payee.data)} /><Act action={setHandle(account, payee.data)} />{/if}{/snippet}
  <Loaded query={payee}>
    {#snippet children({ display_name, return_url, handle })}
      <dl class="facts">
        <dt>{t('Name', '收款名称')}</dt><dd>{display_name || t('Not set', '未设置')}</dd>
        <dt>{t('Handle', '手机号或用户名')}</dt><dd>{handle || t('Not set', '未设置')}</dd>
        <dt>{t('Return address', '返回地址')}</dt><dd>{return_url || t('Not set', '未设置')}</dd>
      </dl>
    {/snippet}
  </Loaded>
</Panel>
