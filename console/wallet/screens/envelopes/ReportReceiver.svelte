<!-- Lets the sender of an envelope report one of its receivers. Nothing is read until the sender asks. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { Page, Posting } from '../../api/resources';
  import { session } from '../../state/session.svelte';
  import Choices from '../../ui/Choices.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import ReportFraud from '../../ui/ReportFraud.svelte';
  import { otherOf } from '../bills/postings';

  let { envelope, receivers }: { envelope: string; receivers: string[] } = $props();
  let isOpen = $state(false);
  let payee = $state('');
  // An envelope does not name the transfer that has paid it.
  const postings = query<Page<Posting>>(() => (isOpen ? `${session.account}/postings?kind=envelope&limit=1000` : ''));
</script>

{#if isOpen}
  <Loaded query={postings}>
    {#snippet children({ data })}
      {const paid = $derived(data.find((one) => one.side === 'debit' && otherOf(one) === envelope))}
      {#if paid}
        <Choices title={t('Who has cheated you?', '要举报哪位领取人？')} choices={receivers.map((value) => ({ value, title: t('Receiver', '领取人'), payee: value }))} bind:value={payee} />
        {#key payee}{#if payee}<ReportFraud transfer={paid.transfer} {payee} />{/if}{/key}
      {:else}
        <p class="card empty">{t('This red envelope is too old to report here. Contact customer support.', '该红包时间过久，无法在此举报，请联系客服。')}</p>
      {/if}
    {/snippet}
  </Loaded>
{:else}
  <button onclick={() => (isOpen = true)}>{t('Report a receiver', '举报领取人')}</button>
{/if}
