<!-- What an account has and owes. -->
<script lang="ts">
  import type { Account } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { money } from '../../text/money';
  import Stats, { type Stat } from '../../ui/Stats.svelte';
  import type { Standing } from './standing';

  let { account, standing }: { account: Account; standing?: Standing } = $props();
  const overdue: Stat = $derived.by(() => {
    const days = standing?.daysLate;
    const title = days ? t(`Overdue, ${days} ${days === 1 ? 'day' : 'days'}`, `逾期 ${days} 天`) : t('Overdue', '逾期');
    return [title, standing ? money(standing.overdue) : '…', Boolean(standing?.overdue.amount)];
  });
</script>

<Stats
  stats={[
    [t('Available', '可用余额'), money(account.available)],
    [t('Held', '预授权占用'), money(account.held)],
    [t('Posted', '账面余额'), money(account.posted)],
    [t('Owed', '待还'), standing ? money(standing.owed) : '…'],
    overdue,
  ]}
/>
