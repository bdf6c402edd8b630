<script lang="ts">
  import { idOf } from '../../api/http';
  import type { CreditBill } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { money } from '../../text/money';
  import Badge from '../../ui/Badge.svelte';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { line }: { line: string } = $props();
  const title = $derived(t(`Bills: ${idOf(line)}`, `账单：${idOf(line)}`));
</script>

<Panel {title}>
  <Paged {title} path="{line}/bills" size={6} headings={[t('Due', '还款日'), t('State', '状态'), t('#Total', '#账单金额'), t('#Unpaid', '#未还')]}>
    {#snippet row(bill: CreditBill)}
      <th scope="row">{bill.due_date}</th>
      <td><Badge value={bill.state} /></td>
      <td class="number">{bill.total && money(bill.total)}</td>
      <td class="number">{money(bill.outstanding)}</td>
    {/snippet}
  </Paged>
</Panel>
