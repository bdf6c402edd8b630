<script lang="ts">
  import { sendEnvelope } from '../../actions/envelopes';
  import type { Envelope } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { label } from '../../text/labels';
  import { money } from '../../text/money';
  import Act from '../../ui/Act.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Name from '../../ui/Name.svelte';
  import Paged from '../../ui/Paged.svelte';
  import EnvelopeDetail from './EnvelopeDetail.svelte';
  import EnvelopeState from './EnvelopeState.svelte';

  let { title, id }: { title: string; id: string } = $props();
</script>

{#if id}
  <EnvelopeDetail {id} back={title} />
{:else}
  <Heading {title}><Act action={sendEnvelope()} look="primary" /></Heading>
  <div class="box stack">
    <Paged
      {title}
      path="envelopes"
      everyMs={3000}
      headings={[t('Envelope', '红包'), t('From', '发送方'), t('Greeting', '祝福语'), t('Split', '分配方式'), t('#Total', '#总金额'), t('#Opened', '#已领取'), t('State', '状态')]}
    >
      {#snippet row(envelope: Envelope)}
        <th scope="row"><Name name={envelope.name} /></th>
        <td><Name name={envelope.sender_account} /></td>
        <td class="prose">{envelope.greeting}</td>
        <td>{label(envelope.split)}</td>
        <td class="number">{money(envelope.amount)}</td>
        <td class="number">{envelope.shares.length} / {envelope.share_count}</td>
        <td><EnvelopeState state={envelope.state} /></td>
      {/snippet}
    </Paged>
  </div>
{/if}
