<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { CreditLine, Customer } from '../../api/resources';
  import { write } from '../../api/write';
  import Sources from '../../pay/Sources.svelte';
  import type { Fact } from '../../pay/confirmation';
  import { type Source, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { word } from '../../text/words';
  import Choices from '../../ui/Choices.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';

  let { id }: { id: string } = $props();
  const name = $derived(`${session.account}/credit-lines/${id}`);
  const line = query<CreditLine>(() => name);
  const customer = query<Customer>(() => `${session.account}/customer`);
  let autopay = $derived(line.data?.autopay ?? 'off');
  let source: Source = $derived({ card: customer.data?.cards.find((card) => card.name === line.data?.autopay_card) });
  const title = $derived(t('Autopay', '自动还款'));

  /** Turning it off needs no password. */
  async function run() {
    const [path, next] = [`${name}:set-autopay`, `/line/${id}`];
    if (autopay === 'off') return write(path, { autopay }).then(() => replace(next));
    const isDue = line.data?.open_bills.some(({ due_date }) => due_date <= (line.data?.date ?? ''));
    const conditions: Fact[] = [
      [t('If the card fails', '银行卡扣款失败时'), source.card ? t('Your balance pays', '改从余额扣款') : ''],
      [t('Already due', '已到期欠款'), isDue ? t('Collected at once', '立即扣款') : ''],
    ];
    sheet.open({
      title, facts: [to(word(id)), [t('Amount', '金额'), word(autopay), t('On each due date', '每个还款日')], from(source), ...conditions],
      path, body: { autopay, card: source.card?.name }, password: 'field', next,
    });
  }
</script>

<Screen {title} back="/line/{id}">
  <Loaded query={line}>
    <Form verb={t('Save', '保存')} {run}>
      <Choices title={t('Repay on each due date', '还款日自动还款')} choices={['full', 'minimum', 'off'].map((value) => ({ value, title: word(value) }))} bind:value={autopay} />
      {#if autopay !== 'off'}<Sources bind:source />{/if}
    </Form>
  </Loaded>
</Screen>
