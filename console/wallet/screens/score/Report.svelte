<!-- A score with its curve, its reasons and what counts against it. -->
<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { scoreReason } from '../../../src/text/labels';
  import { date } from '../../../src/text/time';
  import Chart from '../../../src/ui/Chart.svelte';
  import type { Page, Score, ScoreChange } from '../../api/resources';
  import { word } from '../../text/words';
  import Row from '../../ui/Row.svelte';
  import Gauge from './Gauge.svelte';

  let { score }: { score: Score } = $props();
  const REASONS_MAX = 5;
  const history = query<Page<ScoreChange>>(() => `${score.name}/history?limit=60`);
  const changes = $derived((history.data?.data ?? []).filter(({ reason }) => reason !== 'checked'));
  const curve = $derived(changes.toReversed());
  const values = $derived(curve.map((change) => change.score));
  const range: [number, number] = $derived([Math.max(0, Math.floor(Math.min(...values) / 20) * 20 - 20), Math.ceil(Math.max(...values) / 20) * 20 + 20]);
  const { payments, on_time, defaults, complaints } = $derived(score.evidence);
  const parts = $derived([
    ['payment', t('Payments', '支付行为'), t(`${payments} in six months`, `近六个月 ${payments} 笔`)],
    ['compliance', t('Keeping agreements', '守约记录'), t(`On time ${on_time}, defaults ${defaults}, complaints ${complaints}`, `守约 ${on_time} 次，违约 ${defaults} 次，投诉 ${complaints} 次`)],
    ['social', t('Social', '社交关系'), ''],
    ['assets', t('Assets', '资产状况'), ''],
  ] as const);
  const difference = ({ reason, score: now, previous_score }: ScoreChange) =>
    reason === 'opened' ? String(now) : `${now < previous_score ? '−' : '+'}${Math.abs(now - previous_score)}`;
</script>

<div class="card stack">
  <Gauge score={score.score} zone={score.zone} />
  {#if curve.length}
    <Chart
      title={t('Your score over time', '支付分走势')} series={[values]} {range} shape="dots" height={120} format={String}
      ticks={[curve[0], curve.at(-1)].map((change) => date(change?.time ?? 0).slice(5))} captions={curve.map((change) => `${date(change.time)} ${change.score}`)}
    />
  {/if}
</div>
{#if score.is_suspended}<p class="warning">{t('Your benefits are suspended. You can appeal below.', '权益已暂停，可在下方申诉。')}</p>{/if}
<h2 class="heading">{t('What it is made of', '分值构成')}</h2>
<div class="list">
  {#each parts as [part, title, note] (part)}
    <div class="row">
      <span class="grow">{title} · {score.weights[part]}%<meter max="1000" value={score.sub_scores[part]} aria-label={title}></meter><small>{note}</small></span>
      <span class="end">{score.sub_scores[part]}</span>
    </div>
  {/each}
</div>
<h2 class="heading">{t('Why it changed', '变动原因')}</h2>
<div class="list">
  {#each changes.slice(0, REASONS_MAX) as change, index (index)}
    <Row title={scoreReason(change)} note={date(change.time)} end={difference(change)} isIncome={change.score > change.previous_score} />
  {/each}
</div>
{#if score.incidents.length}
  <h2 class="heading">{t('What counts against you', '负面记录')}</h2>
  <div class="list">
    {#each score.incidents as { name, kind, time, appeal } (name)}
      {const canAppeal = $derived(!appeal || appeal.state === 'rejected')}
      <Row title={word(kind)} note={appeal ? `${date(time)} · ${t('Appeal', '申诉')}: ${word(appeal.state)}` : date(time)} end={canAppeal ? t('Appeal', '申诉') : ''} href={canAppeal ? `/appeal/${idOf(name)}` : ''} />
    {/each}
  </div>
{/if}
