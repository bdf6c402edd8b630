<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { time } from '../../../src/text/time';
  import { session } from '../../state/session.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import { describeNotice, openOffersFirst, readEvents } from './notices';

  let { count }: { count: number } = $props();
  const POLL_MS = 15_000;
  // Most events are no notices.
  const events = new Query(() => session.account, (account) => readEvents(account, 60 + 4 * count), POLL_MS);
</script>

<Loaded query={events}>
  {#snippet children(data)}
    <div class="list">
      {#each openOffersFirst(data).filter(describeNotice).slice(0, count) as notice (notice.id)}
        {const { amount, due_date } = $derived(notice.data)}
        {const shown = $derived(describeNotice(notice))}
        {const notes = $derived([shown?.payee && shown.title, time(notice.time).slice(5, 16), amount?.amount && money(amount), due_date && !/\.(paid|closed)\./.test(notice.type) && t(`due ${due_date}`, `到期日 ${due_date}`)])}
        <Row {...shown} note={notes.filter(Boolean).join(' · ')} />
      {:else}
        <p class="empty">{t('No notices.', '暂无消息。')}</p>
      {/each}
    </div>
  {/snippet}
</Loaded>
