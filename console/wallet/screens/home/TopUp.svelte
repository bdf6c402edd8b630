<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import Sources from '../../pay/Sources.svelte';
  import { checkAllowed } from '../../pay/checks';
  import { type Source, amountOf, fee, from, to } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import Amount from '../../ui/Amount.svelte';
  import Form from '../../ui/Form.svelte';
  import Screen from '../../ui/Screen.svelte';

  let typed = $state('');
  let source = $state.raw<Source>();
  const title = $derived(t('Top up', '充值'));

  async function run() {
    const [amount, card] = [amountOf(typed), source?.card];
    if (!card) return;
    await checkAllowed('top_up', amount);
    sheet.open({
      title, amount, facts: [to(t('Your balance', '我的余额')), from({ card }), fee(amount)],
      authorized: { payee: card.name, amount, kind: 'top_up' }, path: `${card.name}:top-up`, body: { amount, no_wait: true }, next: '/',
    });
  }
</script>

<Screen {title} back="/">
  <Form verb={t('Continue', '下一步')} {run} disabled={!source}>
    <Amount bind:value={typed} />
    <Sources bind:source hasBalance={false} />
  </Form>
</Screen>
