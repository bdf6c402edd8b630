<script lang="ts">
  import { confirmMerchantKey, createMerchantKey, openWallet, revokeCredential } from '../../actions/credentials';
  import type { Account, Credential } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { label } from '../../text/labels';
  import { time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Table from '../../ui/Table.svelte';

  let { account }: { account: Account } = $props();
  const title = $derived(t('Sessions and merchant keys', '会话与商户密钥'));
  const list = query<{ credentials: Credential[] }>(() => `${account.name}/credentials`);
</script>

<Panel {title}>
  {#snippet tools()}
    {#if account.is_protected}<Act action={openWallet(account)} />{/if}
    <Act action={createMerchantKey(account)} />
  {/snippet}
  <Loaded query={list}>
    {#snippet children({ credentials })}
      <Table {title} rows={credentials.toReversed()} headings={[t('Kind', '类型'), t('Label', '名称'), t('Created', '创建时间'), t('Expires', '有效期至'), '']}>
        {#snippet row(credential)}
          <th scope="row">{label(credential.kind)}</th>
          <td class="prose">{credential.label}</td>
          <td class="muted">{time(credential.create_time)}</td>
          <td class="muted">{credential.expire_time ? time(credential.expire_time) : t('Never', '长期')}</td>
          <td class="number">
            {#if credential.needs_confirmation}<Act action={confirmMerchantKey(credential)} text={t('Confirm', '确认')} />{/if}
            <Act action={revokeCredential(credential)} text={t('Revoke', '吊销')} />
          </td>
        {/snippet}
      </Table>
    {/snippet}
  </Loaded>
</Panel>
