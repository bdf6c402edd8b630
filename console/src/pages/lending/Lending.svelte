<script lang="ts">
  import { t } from '../../state/preferences.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Portfolio from './Portfolio.svelte';
  import WorkList from './WorkList.svelte';

  let { title }: { title: string; id: string } = $props();
</script>

<Heading {title} />
<Portfolio />
<WorkList kind="application" title={t('Referred applications', '待人工审批的申请')} />
<WorkList kind="overdue" title={t('Overdue lines', '逾期账户')} />
<WorkList kind="dispute" title={t('Open disputes', '待处理的交易争议')} />
<WorkList kind="restructuring" title={t('Restructuring requests', '债务重组申请')} />
<WorkList kind="appeal" title={t('Score appeals', '支付分申诉')} />
