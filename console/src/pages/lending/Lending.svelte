<script lang="ts">
  import { namesCase } from '../../api/cases';
  import { t } from '../../state/preferences.svelte';
  import { route } from '../../state/route.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Case from './Case.svelte';
  import Portfolio from './Portfolio.svelte';
  import WorkList from './WorkList.svelte';

  let { title, id }: { title: string; id: string } = $props();
  const name = $derived(route.parameters['name'] ?? '');
</script>

{#if namesCase(id, name)}
  {#key name}<Case kind={id} {name} back={title} />{/key}
{:else}
  <Heading {title} />
  <WorkList kind="application" title={t('Referred applications', '待人工审批的申请')} />
  <WorkList kind="overdue" title={t('Overdue lines', '逾期账户')} />
  <WorkList kind="dispute" title={t('Open disputes', '待处理的交易争议')} />
  <WorkList kind="restructuring" title={t('Restructuring requests', '债务重组申请')} />
  <WorkList kind="appeal" title={t('Score appeals', '支付分申诉')} />
  <WorkList kind="recovery" title={t('Debts to recover', '待追偿欠款')} />
  <Portfolio />
{/if}
