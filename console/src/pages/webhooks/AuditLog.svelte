<script lang="ts">
  import type { AuditRecord } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { label, shortId } from '../../text/labels';
  import { time } from '../../text/time';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';

  const title = $derived(t('Audit log', '审计日志'));
</script>

<Panel {title}>
  <Paged {title} path="audit/records" size={10} headings={[t('Time', '时间'), t('Action', '操作'), t('Subject', '对象'), t('Detail', '详情'), t('Actor', '操作者'), t('Reason', '原因')]}>
    {#snippet row(record: AuditRecord)}
      <td class="muted">{time(record.create_time)}</td>
      <td>{label(record.action)}</td>
      <td title={record.subject}>{shortId(record.subject)}</td>
      <td class="prose">{record.detail}</td>
      <td class="prose">{record.actor}</td>
      <td class="prose">{record.reason}</td>
    {/snippet}
  </Paged>
</Panel>
