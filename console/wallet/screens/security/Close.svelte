<script lang="ts">
  import { get } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { Account, Money } from '../../api/resources';
  import Sources from '../../pay/Sources.svelte';
  import { checkAllowed } from '../../pay/checks';
  import { type Source, fee, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { Mistake } from '../../text/problems';
  import { cardName } from '../../text/words';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Status from '../../ui/Status.svelte';

  const account = query<Account>(() => session.account);
  let target = $state.raw<Source>();
  const title = $derived(t('Close the wallet', '注销钱包'));
  $effect(() => void (account.data?.state === 'closed' && replace('/')));

  async function close({ posted: amount }: Account) {
    const card = amount.amount ? target?.card : undefined;
    const { total } = await get<{ total: Money }>(`${session.account}/credit-debts`);
    if (total.amount) throw new Mistake(t(`Repay the ${money(total)} that you owe first.`, `请先还清欠款 ${money(total)}。`));
    if (card) await checkAllowed('own_card', amount);
    const kept = to(t('Kept for you', '暂为保管'), t('Claim it to a card at any time', '可随时领取到银行卡'));
    sheet.open({
      title, amount, facts: amount.amount ? [card ? to(cardName(card)) : kept, from({}), fee(amount)] : [],
      authorized: card && { payee: card.name, amount },
      path: `${session.account}/closure:sweep`, body: card ? { card: card.name, amount } : {}, password: 'field', next: '/', skipsReceipt: true,
    });
  }
</script>

<Screen {title} back="/me">
  <Loaded query={account}>
    {#snippet children(current)}
      <div class="card">
        <Status
          tone="warn" title={t('This cannot be undone', '注销后无法恢复')}
          text={t(`Your balance of ${money(current.posted)} goes to your card, free of charge. Without a card, or if the bank declines, it is kept for you. Repay your credit and finish open orders first.`, `余额 ${money(current.posted)} 将免费转入银行卡。无卡或银行拒绝时将代为保管。请先还清欠款并完结订单。`)}
        />
      </div>
      <Form verb={t('Close it for good', '确认注销')} look="danger" run={() => close(current)}>
        {#if current.posted.amount}<Sources bind:source={target} title={t('Send the balance to', '余额转入')} hasBalance={false} />{/if}
      </Form>
    {/snippet}
  </Loaded>
</Screen>
