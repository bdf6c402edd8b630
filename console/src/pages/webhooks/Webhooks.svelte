<script lang="ts">
  import { t } from '../../state/preferences.svelte';
  import { session } from '../../state/session.svelte';
  import AccountPicker from '../../ui/AccountPicker.svelte';
  import Heading from '../../ui/Heading.svelte';
  import AuditLog from './AuditLog.svelte';
  import Endpoint from './Endpoint.svelte';
  import Keys from './Keys.svelte';

  let { title, id }: { title: string; id: string } = $props();
</script>

<Heading {title}><AccountPicker page="webhooks" account={id} placeholder={t('All accounts', '全部账户')} /></Heading>
<Endpoint account={id} />
{#if session.isOperator}
  <Keys />
  <AuditLog />
{:else}
  <p class="note">{t('The operator manages API keys, and reads the audit log.', 'API 密钥与审计日志由运营方管理。')}</p>
{/if}
