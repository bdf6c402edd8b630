<script lang="ts">
  import { setRiskMode } from '../../actions/risk';
  import type { RiskRules } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Findings from './Findings.svelte';
  import FraudReports from './FraudReports.svelte';
  import RuleCharts from './RuleCharts.svelte';

  let { title }: { title: string; id: string } = $props();
  const rules = query<RiskRules>(() => 'risk/rules');
  const isEnforced = $derived(rules.data?.mode === 'enforce');
</script>

<Heading {title}>
  {#if rules.data}
    <Badge tone={isEnforced ? 'good' : 'warn'} text={isEnforced ? t('Rules can stop payments', '规则可拦截付款') : t('Rules only flag', '规则仅作标记')} />
    <Act action={setRiskMode(isEnforced ? 'flag' : 'enforce')} look="" />
  {/if}
</Heading>
<Loaded query={rules}>
  {#snippet children(inForce)}
    <RuleCharts {inForce} />
    <FraudReports state="requested" title={t('Customers’ requests', '用户的举报申请')} />
    <Findings rules={inForce.rules} />
    <FraudReports state="reported" title={t('Reports of fraud', '欺诈举报')} />
  {/snippet}
</Loaded>
