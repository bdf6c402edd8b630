<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditLine } from '../../api/resources';
  import Plans from '../../pay/Plans.svelte';
  import Sources from '../../pay/Sources.svelte';
  import { checkAllowed } from '../../pay/checks';
  import type { Fact } from '../../pay/confirmation';
  import { type Source, amountOf, from, instalments, quote, readAmount, sourceName, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { percent } from '../../text/words';
  import Amount from '../../ui/Amount.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';

  let { id }: { id: string } = $props();
  const credit = query<CreditLine>(() => `${session.account}/credit-lines/${id}`);
  let typed = $state('');
  let target = $state.raw<Source>();
  let periods = $state(0);
  const title = $derived(t('Borrow', '借款'));

  async function borrow(line: CreditLine) {
    const [amount, card, terms] = [amountOf(typed), target?.card, periods ? { periods } : undefined];
    const { schedule } = await quote(line.name, 'draw', amount, terms);
    await checkAllowed(card ? 'own_card' : 'loan', amount);
    const rate = percent(line.rates.annual_interest_ppm);
    const daily: Fact = [t('Cost', '利息'), t(`${rate} a year`, `年化 ${rate}（单利）`), t('By the day, until you repay', '按日计息，直至还清')];
    sheet.open({
      title, amount, facts: [to(sourceName({ card })), from({ line }), ...(terms && schedule ? instalments(schedule) : [daily])],
      authorized: { payee: card?.name ?? session.account, amount, credit_line: line.name, instalments: terms },
      path: `${line.name}:draw`, body: { amount, card: card?.name, instalments: terms }, next: `/line/${id}`,
    });
  }
</script>

<Screen {title} back="/line/{id}">
  <Loaded query={credit}>
    {#snippet children(line)}
      <Form look="primary pinned" verb={t('Continue', '下一步')} run={() => borrow(line)}>
        <Amount bind:value={typed} note={line.state !== 'active' ? t('You cannot borrow now.', '当前不能借款。') : t(`You can borrow up to ${money(line.available)}.`, `最多可借 ${money(line.available)}`)} />
        <Plans {line} operation="draw" amount={readAmount(typed)} bind:periods />
        <Sources bind:source={target} title={t('Pay out to', '收款方式')} />
      </Form>
    {/snippet}
  </Loaded>
</Screen>
