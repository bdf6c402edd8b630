<!-- The API lists repayments oldest first, and a statement buries them in other postings. So the newest are found by their events. -->
<script lang="ts">
  import { scan, withQuery } from '../../api/http';
  import type { Event } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Sliced from '../../ui/Sliced.svelte';
  import Progress from './Progress.svelte';

  const PAGES_MAX = 10;

  let { account }: { account: string } = $props();
  const title = $derived(t('Repayment progress', '还款进度'));

  async function load() {
    const { rows, isCut } = await scan<Event>(withQuery('events', { account, without_postings: true }), PAGES_MAX);
    const subjects = rows.filter(({ type }) => !type.startsWith('paycore.risk.')).map(({ subject }) => subject);
    return { names: [...new Set(subjects.filter((name) => name.startsWith('repayments/')))], isCut };
  }

  const found = new Query(() => account, load);
</script>

<Panel {title}>
  <Loaded query={found}>
    {#snippet children({ names, isCut })}
      <Sliced {title} rows={names} size={4} headings={[t('Amount', '金额'), t('Progress', '进度')]}>
        {#snippet row(name)}<Progress {name} />{/snippet}
      </Sliced>
      {#if isCut}<p class="note">{t('Only 10,000 events were searched. For all repayments, run', '仅搜索了 10,000 个事件。查看全部还款请运行')} <code>paycore repayment list</code></p>{/if}
    {/snippet}
  </Loaded>
</Panel>
