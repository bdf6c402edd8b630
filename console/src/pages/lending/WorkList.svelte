<!-- One of the lender's work lists, the earliest deadline first. The API does not sort, so the list is read whole. -->
<script lang="ts">
  import type { CaseKind } from '../../api/cases';
  import { scan, withQuery } from '../../api/http';
  import type { WorkItem } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { href } from '../../state/route.svelte';
  import { money } from '../../text/money';
  import { time } from '../../text/time';
  import Badge from '../../ui/Badge.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Sliced from '../../ui/Sliced.svelte';
  import { term } from './terms';

  const PAGES_MAX = 100;

  let { kind, title }: { kind: CaseKind; title: string } = $props();
  const list = new Query(() => withQuery('credit-work', { kind, oldest_first: true }), (path) => scan<WorkItem>(path, PAGES_MAX));
  const rows = $derived([...(list.data?.rows ?? [])].sort((one, other) => Date.parse(one.deadline_time) - Date.parse(other.deadline_time)));
  const isOverdue = $derived(kind === 'overdue');
  const headings = $derived([
    t('Customer', '用户'),
    t('Product', '产品'),
    t('Since', '起始日'),
    isOverdue ? t('Write-off review', '核销评审') : t('Deadline', '处理期限'),
    isOverdue ? t('Days overdue', '逾期天数') : t('Details', '说明'),
    t('#Amount', '#金额'),
    '',
  ]);

  function detailOf({ detail, days_past_due }: WorkItem) {
    if (isOverdue) return days_past_due;
    if (kind === 'restructuring') return t(detail, detail.replace(' periods: ', ' 期：'));
    if (kind === 'application' || kind === 'recovery') return detail.split(', ').map((words) => term(words.replaceAll(' ', '_'))).join(t(', ', '、'));
    return detail;
  }
</script>

<Panel {title}>
  {#snippet tools()}
    {#if list.data}<span class="note">{rows.length ? t(`${rows.length} open`, `共 ${rows.length} 项`) : t('None open', '无待办')}</span>{/if}
  {/snippet}
  <Loaded query={list}>
    {#snippet children({ isCut })}
      {#if rows.length}
        <Sliced {title} {headings} {rows}>
          {#snippet row(item: WorkItem)}
            <th scope="row"><Name name={item.account} /></th>
            <td>{item.product || '–'}</td>
            <td>{item.since_date}</td>
            <td>{time(item.deadline_time).slice(0, 16)} {#if item.is_late}<Badge tone="bad" text={t('Late', '已超时')} />{/if}</td>
            <td class="detail">{detailOf(item)}</td>
            <td class="number">{item.amount && money(item.amount)}</td>
            <td class="number"><a href={withQuery(href('lending', kind), { name: item.name })}>{t('Review', '查看')} →</a></td>
          {/snippet}
        </Sliced>
      {/if}
      {#if isCut}<p class="note">{t('The list is incomplete. For all of it, run', '列表不完整。完整列表请运行')} <code>paycore credit work</code></p>{/if}
    {/snippet}
  </Loaded>
</Panel>

<style>
  a { color: var(--accent); font-weight: 500; }
  .detail { white-space: normal; min-width: 10rem; overflow-wrap: anywhere; }
</style>
