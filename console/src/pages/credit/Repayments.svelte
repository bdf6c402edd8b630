<!-- The API lists repayments oldest first. The statement has the newest first, and names each one. -->
<script lang="ts">
  import type { Posting } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { money } from '../../text/money';
  import { date } from '../../text/time';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Progress from './Progress.svelte';

  let { account }: { account: string } = $props();
  const title = $derived(t('Repayment progress', '还款进度'));
</script>

<Panel {title}>
  <Paged {title} path="{account}/postings?kind=repayment" size={4} headings={[t('Amount', '金额'), t('Progress', '进度')]}>
    {#snippet row({ amount, post_time, counter_account }: Posting)}
      <th scope="row">{money(amount)}<br /><span class="note">{date(post_time)}</span></th>
      <td><Progress name={counter_account} /></td>
    {/snippet}
  </Paged>
</Panel>
