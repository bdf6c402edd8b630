<script lang="ts">
  import { reverse } from '../../actions/payments';
  import { reportFraud } from '../../actions/risk';
  import { nameOf } from '../../api/http';
  import type { Transfer } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { label } from '../../text/labels';
  import { time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Annotations from './Annotations.svelte';
  import PaymentEvents from './PaymentEvents.svelte';
  import TAccounts from './TAccounts.svelte';
  import TransferState from './TransferState.svelte';
  import { transferEvents } from './eventSearch';

  let { id, back }: { id: string; back: string } = $props();
  const found = query<Transfer>(() => nameOf('transfers', id), 3000);

  const isReversible = ({ kind, exact_kind, state, legs, reversed_by }: Transfer) =>
    kind === 'transfer' && !exact_kind && state === 'posted' && legs.length === 1 && !reversed_by;
  const isReportable = ({ kind, state, legs }: Transfer) => ['transfer', 'post', 'charge', 'offer'].includes(kind) && state === 'posted' && legs.length === 1;
</script>

<Heading title={id} back={['payments', back]}>
  {#if found.data && isReportable(found.data)}<Act action={reportFraud(found.data.name)} look="" />{/if}
  {#if found.data && isReversible(found.data)}<Act action={reverse(found.data)} text={t('Reverse', '冲正')} look="primary" />{/if}
</Heading>
<Loaded query={found}>
  {#snippet children(transfer)}
    <dl class="box facts">
      <dt>{t('State', '状态')}</dt><dd><TransferState {transfer} /></dd>
      <dt>{t('Kind', '类型')}</dt><dd>{label(transfer.exact_kind || transfer.kind)}</dd>
      <dt>{t('Time', '时间')}</dt><dd>{time(transfer.create_time)}</dd>
      {#if transfer.reverses}<dt>{t('Reverses', '冲正对象')}</dt><dd><Name name={transfer.reverses} /></dd>{/if}
      {#if transfer.reversed_by}<dt>{t('Reversed by', '冲正流水')}</dt><dd><Name name={transfer.reversed_by} /></dd>{/if}
      <Annotations memo={transfer.memo} metadata={transfer.metadata} />
    </dl>
    <Panel title={t('Postings', '分录')}><TAccounts legs={transfer.legs} /></Panel>
    <PaymentEvents subject={transfer.name} expected={transferEvents(transfer)} />
  {/snippet}
</Loaded>
