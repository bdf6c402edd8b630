<!-- One customer number: its mandate, and its removal. -->
<script lang="ts">
  import { get, idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { money } from '../../../src/text/money';
  import { time } from '../../../src/text/time';
  import type { BillLink, Payee } from '../../api/resources';
  import { write } from '../../api/write';
  import { amountOf, from, toPayee } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import Amount from '../../ui/Amount.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { monthly, readHousehold } from './household';

  let { id }: { id: string } = $props();
  const household = readHousehold();
  const link = $derived(household.data?.links.find(({ name }) => idOf(name) === id));
  let typed = $state('');

  async function allow({ name, biller_account, customer_number }: BillLink) {
    const payment_max = amountOf(typed);
    sheet.open({
      title: t('Autopay', '自动缴费'),
      facts: [toPayee(await get<Payee>(`${biller_account}/payee`)), [t('Number', '户号'), customer_number], from({}), [t('Each month', '每月限额'), money(payment_max)]],
      path: `${session.account}/standing-authorizations`, body: { scope: 'bills', payee: name, payment_max }, password: 'only', next: '/household',
    });
  }

  async function remove({ name }: BillLink) {
    await write(`${name}:remove`);
    replace('/household');
  }
</script>

<Screen title={t('Customer number', '户号管理')} back="/household">
  <Loaded query={household}>
    {#if link}
      {const { mandate } = $derived(link)}
      <div class="list">
        <Row icon="home" payee={link.biller_account} note={link.customer_number} />
        {#if mandate}
          {const end = $derived(time(mandate.expire_time).slice(0, 10))}
          <Row title={t('Autopay', '自动缴费')} note="{monthly(mandate.payment_max)} · {t(`until ${end}`, `有效期至 ${end}`)}">
            <Form verb={t('Turn off', '关闭')} look="small danger" run={() => write(`${mandate.name}:revoke`)} />
          </Row>
        {/if}
      </div>
      {#if link.is_mandate_ended}<p class="warning">{t('Your new password ended autopay. Bills stay unpaid until you turn it on again.', '修改支付密码后自动缴费已失效，重新开启前账单不会自动扣款。')}</p>{/if}
      <Form verb={mandate ? t('Change the cap', '修改限额') : t('Turn on autopay', '开启自动缴费')} run={() => allow(link)}>
        <Amount
          bind:value={typed} title={t('At most each month', '每月限额')}
          note={t('Unpaid and new bills are paid from your balance at once. It lasts a year, or until you change your password.', '待缴和新到的账单将立即从余额扣款。有效期一年，修改支付密码后失效。')}
        />
      </Form>
      <Form verb={t('Remove this number', '解绑户号')} look="danger" run={() => remove(link)}>
        {#if link.bills.length}<p class="warning">{t('If you remove this number, you must pay its unpaid bills elsewhere.', '解绑后，待缴账单须通过其他渠道缴纳。')}</p>{/if}
      </Form>
    {:else}
      <p class="empty">{t('This number is no longer linked.', '该户号已解绑。')}</p>
    {/if}
  </Loaded>
</Screen>
