<!-- Pays a closed wallet's unclaimed money to a card. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { decimal, money } from '../../../src/text/money';
  import type { Closure } from '../../api/resources';
  import Sources from '../../pay/Sources.svelte';
  import { checkAllowed } from '../../pay/checks';
  import { type Source, amountOf, fee, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { Mistake } from '../../text/problems';
  import { cardName } from '../../text/words';
  import Amount from '../../ui/Amount.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';

  const closure = query<Closure>(() => `${session.account}/closure`);
  const title = $derived(t('Claim your money', '领取保管资金'));
  const all = $derived(closure.data ? decimal(closure.data.unclaimed) : '');
  let typed = $derived(all);
  let target = $state.raw<Source>();

  async function claim({ unclaimed }: Closure) {
    const [amount, card] = [amountOf(typed), target?.card];
    if (!card) return;
    if (amount.amount > unclaimed.amount) throw new Mistake(t(`You can claim at most ${money(unclaimed)}.`, `最多可领取 ${money(unclaimed)}。`));
    await checkAllowed('own_card', amount);
    sheet.open({
      title, amount, facts: [to(cardName(card)), fee(amount)],
      authorized: { payee: card.name, amount }, path: `${session.account}/closure:claim`, body: { card: card.name, amount }, next: '/', skipsReceipt: true,
    });
  }
</script>

<Screen {title} back="/">
  <Loaded query={closure}>
    {#snippet children(current)}
      {#if current.unclaimed.amount}
        <Form verb={t('Continue', '下一步')} run={() => claim(current)} disabled={!target}>
          <Amount bind:value={typed} note={t(`${money(current.unclaimed)} is kept for you. You can claim it in parts.`, `代为保管 ${money(current.unclaimed)}，可分次领取。`)} />
          <Sources bind:source={target} title={t('To', '到账银行卡')} hasBalance={false} />
        </Form>
        {#if target}<a class="button" href="#/add-card">{t('Add another card', '添加其他银行卡')}</a>{/if}
      {:else}
        <p class="card empty">{t('There is nothing to claim.', '没有待领取的资金。')}</p>
      {/if}
    {/snippet}
  </Loaded>
</Screen>
