<script lang="ts">
  import type { CreditActivity, CreditCase, CreditMark, Money } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { money } from '../../text/money';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Bills from '../credit/Bills.svelte';
  import { term } from './terms';

  type Entry = CreditCase & Partial<CreditMark & CreditActivity>;

  let { line }: { line: string } = $props();

  const notesOf = ({ state, days_past_due: day, is_withdrawn, reason }: Entry) =>
    [state && state !== 'done' && term(state), day && t(`Day ${day}`, `第 ${day} 天`), is_withdrawn && t('Withdrawn', '已撤销'), reason].filter(Boolean);
  const shown = (value?: Money) => (value?.amount ? money(value) : '');
</script>

{#snippet list(title: string, collection: string)}
  <Panel {title}>
    <Paged {title} path="{line}/{collection}" size={6} headings={[t('Date', '日期'), t('Entry', '事项'), t('#Amount', '#金额')]}>
      {#snippet row(entry: Entry)}
        <th scope="row">{entry.date}</th>
        <td class="prose">{term(entry.kind)}<p class="note">{notesOf(entry).join(' · ')}</p></td>
        <td class="number">{shown(entry.corrected_amount ?? entry.amount)}</td>
      {/snippet}
    </Paged>
  </Panel>
{/snippet}

<div class="columns">
  <Bills {line} />
  {@render list(t('Statement', '交易明细'), 'activities')}
</div>
<div class="columns">
  {@render list(t('Requests and corrections', '申请与调整记录'), 'cases')}
  {@render list(t('Credit record', '信用记录'), 'marks')}
</div>
