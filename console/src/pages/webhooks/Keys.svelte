<script lang="ts">
  import { createKey, revokeKey, rotateKey } from '../../actions/keys';
  import type { ApiKey } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { session } from '../../state/session.svelte';
  import { label } from '../../text/labels';
  import { time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Sliced from '../../ui/Sliced.svelte';

  const title = $derived(t('API keys', 'API 密钥'));
  const hasKeys = $derived(Boolean(session.caller?.key_name));
  const directory = query<{ api_keys: ApiKey[] }>(() => (hasKeys ? 'directory' : ''));
</script>

<Panel {title}>
  {#snippet tools()}{#if hasKeys}<Act action={createKey()} />{/if}{/snippet}
  {#if hasKeys}
    <Loaded query={directory}>
      {#snippet children({ api_keys })}
        <Sliced {title} rows={api_keys} headings={[t('Name', '名称'), t('Tenant', '租户'), t('Scope', '权限'), t('Expires', '有效期至'), '']}>
          {#snippet row(key)}
            <th scope="row">{key.name}</th>
            <td>{key.tenant}</td>
            <td>{label(key.scope)}</td>
            <td class="muted">{key.expire_time ? time(key.expire_time) : t('Never', '长期')}</td>
            <td class="number"><Act action={rotateKey(key)} text={t('Rotate', '轮换')} /> <Act action={revokeKey(key)} text={t('Revoke', '吊销')} /></td>
          {/snippet}
        </Sliced>
        <p class="note">{t('Keys in the gateway’s key file are not listed.', '网关密钥文件中的密钥不在此列。')}</p>
      {/snippet}
    </Loaded>
  {:else}
    <p class="muted">{t('This gateway checks no keys, so every caller is the operator. To use keys, start it with', '本网关不校验密钥，所有调用方都是运营方。如需使用密钥，启动时请加上')} <code>--keys FILE</code></p>
  {/if}
</Panel>
