<script lang="ts">
  import { repayLine } from '../../actions/credit';
  import { idOf } from '../../api/http';
  import type { CreditDebt, CreditLine } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { money, sum } from '../../text/money';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Meter from '../../ui/Meter.svelte';
  import Panel from '../../ui/Panel.svelte';
  import ProblemNote from '../../ui/ProblemNote.svelte';
  import Bills from './Bills.svelte';
  import Comparison from './Comparison.svelte';
  import Plan from './Plan.svelte';

  let { line }: { line: CreditLine } = $props();
  const product = $derived(idOf(line.name));
  const owed = query<{ debts: CreditDebt[] }>(() => line.name.replace(/credit-lines\/.*/, 'credit-debts'));
  const debts = $derived(owed.data?.debts.filter((debt) => debt.line === line.name) ?? []);
  const total = (isCounted: (debt: CreditDebt) => boolean) => sum(debts.filter(isCounted).map((debt) => debt.amount), line.owed.currency);
  // A repayment never reaches a plan's unbilled periods.
  const repayable = $derived(total(({ kind }) => kind !== 'plan'));
  const billed = $derived(total(({ kind }) => kind === 'bill'));
  const inPlans = $derived(total(({ kind }) => kind === 'plan'));
</script>

<div class="columns">
  <Panel title={t(`Credit line: ${product}`, `信用额度：${product}`)}>
    {#snippet tools()}
      <Badge value={line.state} />
      <Act action={repayLine(line, billed.amount ? billed : repayable)} disabled={!repayable.amount} />
    {/snippet}
    <p><span class="figure">{money(line.available)}</span> <span class="muted">{t(`available of ${money(line.limit)}`, `可用，总额度 ${money(line.limit)}`)}</span></p>
    <Meter title={t('Available part of the limit', '可用额度占比')} part={Number(line.available.amount) / Number(line.limit.amount)} />
    <dl class="facts">
      <dt>{t('Owed', '待还')}</dt><dd>{money(line.owed)}</dd>
      {#if inPlans.amount}<dt>{t('Of which in future instalments', '其中未出账分期')}</dt><dd>{money(inPlans)}</dd>{/if}
      <dt>{t('Past due', '逾期金额')}</dt><dd>{money(line.past_due)}</dd>
      <dt>{t('Next bill', '下个账单日')}</dt><dd>{line.next_bill_date || '–'}</dd>
    </dl>
    <ProblemNote problem={owed.problem} />
  </Panel>
  <Bills line={line.name} />
</div>
{#if line.state === 'active'}<Comparison {line} />{/if}
{#each line.open_plans as number (number)}
  <Plan {line} {number} price={total((debt) => debt.kind === 'plan' && debt.number === number)} />
{/each}
