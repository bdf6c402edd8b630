<!-- A chart of each rule's findings by day. A rule that was removed has one while it has findings. -->
<script lang="ts">
  import { logTime } from '../../api/clock';
  import { scan, withQuery } from '../../api/http';
  import type { RiskCount, RiskRules } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { count } from '../../text/labels';
  import { date, plusDays, startOf } from '../../text/time';
  import Badge from '../../ui/Badge.svelte';
  import Chart from '../../ui/Chart.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';

  const DAYS = 14;
  /** Each covers 20,000 findings. */
  const PAGES_MAX = 10;

  let { inForce }: { inForce: RiskRules } = $props();
  const counts = new Query(() => 'risk/counts', async (path) => {
    const today = date(await logTime());
    const days = Array.from({ length: DAYS }, (_, index) => plusDays(today, index + 1 - DAYS));
    return { days, ...(await scan<RiskCount>(withQuery(path, { since: startOf(days[0] ?? today) }), PAGES_MAX)) };
  });
  const sum = (rows: RiskCount[], field: 'matched' | 'stopped') => rows.reduce((total, row) => total + row[field], 0);
</script>

<Panel title={t('Rules', '规则')}>
  {#snippet tools()}<span class="note">{t(`Flagged and stopped payments, in the last ${DAYS} days`, `近 ${DAYS} 天被标记或拦截的付款`)}</span>{/snippet}
  <Loaded query={counts}>
    {#snippet children({ days, rows, isCut })}
      <div class="charts">
        {#each new Set([...inForce.rules, ...rows].map(({ rule }) => rule)) as name (name)}
          {const [rule, own] = $derived([inForce.rules.find((one) => one.rule === name), rows.filter((one) => one.rule === name)])}
          {const daily = $derived(days.map((day) => sum(own.filter((one) => one.date === day), 'matched')))}
          {const [matched, stopped] = $derived([count(sum(own, 'matched')), count(sum(own, 'stopped'))])}
          <div class="stack tight" role="group" aria-label={name}>
            <div class="row">
              <h3>{name}</h3>
              {#if !rule}<Badge text={t('Removed', '已移除')} />{:else if rule.is_shadow}<Badge text={t('Shadow', '试运行')} />{/if}
            </div>
            <p class="note">{t(`Matched ${matched}, of which stopped ${stopped}`, `命中 ${matched} 笔，其中拦截 ${stopped} 笔`)}</p>
            <Chart
              title={t(`Each day’s matches of ${name}`, `${name} 每日命中数`)} shape="bars" height={110} series={[daily]} format={count}
              captions={daily.map((value, index) => `${days[index]}: ${count(value)}`)} ticks={[days[0] ?? '', days.at(-1) ?? '']}
            />
          </div>
        {/each}
      </div>
      {#if isCut}<p class="note">{t('Only the newest findings are counted. For all of them, run', '仅统计了最新的记录。完整统计请运行')} <code>paycore risk counts</code></p>{/if}
    {/snippet}
  </Loaded>
  <details>
    <summary>{inForce.is_default ? t('The built-in rule file', '内置规则文件') : t('The published rule file', '已发布的规则文件')}</summary>
    <pre class="inset">{inForce.text}</pre>
  </details>
</Panel>

<style>
  .charts { display: grid; gap: 1.25rem 2rem; grid-template-columns: repeat(auto-fill, minmax(min(17rem, 100%), 1fr)); }
  h3 { overflow-wrap: anywhere; }
  summary { color: var(--accent); cursor: pointer; }
  pre { margin-top: 0.5rem; font-size: 0.8rem; white-space: pre-wrap; overflow-wrap: anywhere; }
</style>
