<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { time } from '../../../src/text/time';
  import { session } from '../../state/session.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import { describeNotice, noticesAmong, readEvents } from './notices';

  /** `pinned` has the subjects that the screen already shows. */
  let { count, pinned = [] }: { count: number; pinned?: string[] } = $props();
  const POLL_MS = 15_000;
  // Most events are no notices.
  const events = new Query(() => session.account, (account) => readEvents(account, 60 + 4 * count), POLL_MS);
</script>

<Loaded query={events}>
  {#snippet children(data)}
    <div class="list">
      {#each noticesAmong(data, pinned).slice(0, count) as notice (notice.id)}
        {const { amount, due_date } = $derived(notice.data)}
        {const due = $derived(due_date && !/\.(paid|closed)\./.test(notice.type) && t(`due ${due_date.slice(5)}`, `${due_date.slice(5)} 到期`))}
        <Row {...describeNotice(notice)} note={[amount?.amount && money(amount), due].filter(Boolean).join(' · ')} when={time(notice.time).slice(5, 16).replace(' ', '\n')} />
      {:else}
        <p class="empty">{t('No notices.', '暂无消息。')}</p>
      {/each}
    </div>
  {/snippet}
</Loaded>
