<script lang="ts">
  import { transfer } from '../../actions/accounts';
  import { createCharge } from '../../actions/payments';
  import { t } from '../../state/preferences.svelte';
  import Act from '../../ui/Act.svelte';
  import Heading from '../../ui/Heading.svelte';
  import ChargeDetail from './ChargeDetail.svelte';
  import PaymentList from './PaymentList.svelte';
  import TransferDetail from './TransferDetail.svelte';

  let { title, id }: { title: string; id: string } = $props();
</script>

{#if id.startsWith('chg_')}
  <ChargeDetail {id} back={title} />
{:else if id.startsWith('tr_')}
  <TransferDetail {id} back={title} />
{:else}
  <Heading {title}>
    <Act action={createCharge()} look="" />
    <Act action={transfer()} text={t('New transfer', '发起转账')} look="primary" />
  </Heading>
  <PaymentList isCharges={id === 'charges'} />
{/if}
