<!-- A transfer that its receiver accepts or returns. Doing either twice changes nothing, so neither is stored. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { time } from '../../../src/text/time';
  import type { Offer, Page, Posting } from '../../api/resources';
  import { write } from '../../api/write';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Reference from '../../ui/Reference.svelte';
  import ReportFraud from '../../ui/ReportFraud.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Status from '../../ui/Status.svelte';
  import { otherOf } from '../bills/postings';

  let { id }: { id: string } = $props();
  const POLL_MS = 3000;
  const offer = query<Offer>(() => `offers/${id}`, POLL_MS);
  // An offer does not name the transfer that has paid it.
  const isSent = $derived(offer.data?.state === 'accepted' && offer.data.sender_account === session.account);
  const postings = query<Page<Posting>>(() => (isSent ? `${session.account}/postings?kind=offer&limit=1000` : ''));
  const paid = $derived(postings.data?.data.find((one) => one.side === 'debit' && otherOf(one) === offer.data?.name));
</script>

<Screen title={t('Transfer', '转账')} back="/">
  <Loaded query={offer}>
    {#snippet children({ name, sender_account, receiver_account, amount, state, expire_time })}
      {const isReceiver = $derived(receiver_account === session.account)}
      {const [other, end] = $derived([isReceiver ? sender_account : receiver_account, time(expire_time).slice(0, 16)])}
      <div class="card stack center" role="status">
        <p>{isReceiver ? t('From', '来自') : t('To', '转给')} <b><Name of={other} /></b></p>
        <p class="figure">{money(amount)}</p>
        {#if state === 'open'}
          <Status
            tone="wait" title={isReceiver ? t('Waiting for you', '待你收款') : t('Waiting for the payee', '待对方收款')}
            text={t(`At ${end} it goes back, unless it is accepted.`, `${end} 前未收款将自动退回。`)}
          />
        {:else if state === 'accepted'}
          <Status tone="good" title={t('Accepted', '已收款')} />
        {:else if state === 'returned'}
          <Status tone="bad" title={t('Returned', '已退回')} text={t('The sender keeps the money.', '款项仍归付款方。')} />
        {:else}
          <Status tone="warn" title={t('Not paid yet', '尚未付款')} />
        {/if}
      </div>
      {#if isReceiver && state === 'open'}
        <Form verb={t('Accept', '确认收款')} run={() => write(`${name}:accept`, { receiver_account })} />
        <Form verb={t('Return it', '退还')} look="" run={() => write(`${name}:return`)} />
      {/if}
      <Reference of={name} {other} />
      {#if paid}<ReportFraud transfer={paid.transfer} payee={other} />{/if}
    {/snippet}
  </Loaded>
</Screen>
