<script lang="ts">
  import { reportFraud } from '../../actions/risk';
  import { withQuery } from '../../api/http';
  import type { RiskFinding, RiskRule } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { type Tone, label } from '../../text/labels';
  import { money } from '../../text/money';
  import { time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Name from '../../ui/Name.svelte';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';

  const TONES: Record<string, Tone> = { flag: 'plain', challenge: 'warn', hold: 'warn', deny: 'bad', allow: 'good' };

  let { rules }: { rules: RiskRule[] } = $props();
  let [rule, verdict] = $state(['', '']);
  const title = $derived(t('Flagged payments', '被标记的付款'));
  const headings = $derived([t('Time', '时间'), t('Wallet', '钱包'), t('Payee', '收款方'), t('#Amount', '#金额'), t('Verdict', '结论'), t('Rules', '命中规则'), t('Payment', '交易'), '']);
  const ruleText = (one: RiskRule) => (one.is_shadow ? t(`${one.rule} (shadow)`, `${one.rule}（试运行）`) : one.rule);
</script>

<Panel {title}>
  {#snippet tools()}
    <select aria-label={t('Rule', '规则')} bind:value={rule}>
      <option value="">{t('All rules', '全部规则')}</option>
      {#each rules as one (one.rule)}<option value={one.rule}>{one.rule}</option>{/each}
    </select>
    <select aria-label={t('Verdict', '结论')} bind:value={verdict}>
      <option value="">{t('All verdicts', '全部结论')}</option>
      {#each Object.keys(TONES) as one (one)}<option value={one}>{label(one)}</option>{/each}
    </select>
  {/snippet}
  <Paged {title} path={withQuery('risk/findings', { rule, verdict })} {headings}>
    {#snippet row(finding: RiskFinding)}
      <td class="muted">{time(finding.create_time)}</td>
      <td><Name name={finding.account} /></td>
      <td><Name name={finding.payee} /></td>
      <td class="number">{money(finding.amount)}</td>
      <td>
        <Badge value={finding.verdict} tone={TONES[finding.verdict]} />
        {#if finding.points}<span class="note">{t(`${finding.points} points`, `${finding.points} 分`)}</span>{/if}
        {#if finding.shadow_verdict !== finding.verdict}<p class="note">{t('With shadow rules: ', '含试运行规则：')}{label(finding.shadow_verdict)}</p>{/if}
      </td>
      <td class="prose">{finding.rules.map(ruleText).join(t(', ', '、'))}</td>
      <td>{#if finding.is_stopped}{t('Stopped', '已拦截')}{:else}<Name name={finding.subject} />{/if}</td>
      <td class="number">
        {#if finding.subject.startsWith('transfers/')}<Act action={reportFraud(finding.subject, finding.account, finding.payee)} text={t('Report', '举报')} />{/if}
      </td>
    {/snippet}
  </Paged>
</Panel>

<style>
  select { width: auto; max-width: 12rem; }
</style>
