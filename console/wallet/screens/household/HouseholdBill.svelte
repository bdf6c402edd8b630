<!-- A bill is paid at the checkout, which shows its due date in place of the charge's expiry. -->
<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import type { Fact } from '../../pay/confirmation';
  import Checkout from '../checkout/Checkout.svelte';
  import { readHousehold } from './household';

  let { id }: { id: string } = $props();
  const household = readHousehold();
  const bill = $derived(household.data?.links.flatMap((link) => link.bills.map((one) => ({ ...link, ...one }))).find(({ charge }) => idOf(charge) === id));
  const billFacts: Fact[] = $derived(bill ? [
    [t('Number', '户号'), bill.customer_number],
    [t('Due date', '缴费截止'), bill.due_date, bill.is_overdue ? t('Overdue', '已逾期') : ''],
  ] : []);
</script>

<Checkout {id} {billFacts} />
