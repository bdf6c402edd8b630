<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { time } from '../../../src/text/time';
  import { session } from '../../state/session.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import { describeNotice, readEvents } from './notices';

  let { count }: { count: number } = $props();
  const POLL_MS = 15_000;
  // Most events are no notices.
  const events = new Query(() => session.account, (account) => readEvents(account, 60 + 4 * count), POLL_MS);
</script>

<Loaded query={events}>
  {#snippet children(data)}
    <div class="list">
      {#each data.filter(describeNotice).slice(0, count) as notice (notice.id)}
        <Row {...describeNotice(notice)} note={[time(notice.time).slice(5, 16), notice.data.amount && money(notice.data.amount)].filter(Boolean).join(' · ')} />
      {:else}
        <p class="empty">{t('No notices.', '暂无消息。')}</p>
      {/each}
    </div>
  {/snippet}
</Loaded>
