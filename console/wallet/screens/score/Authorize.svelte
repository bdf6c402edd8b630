<script lang="ts">
  import { get } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { DAY_MS } from '../../../src/text/time';
  import type { Payee, ServiceAuthorization } from '../../api/resources';
  import { amountOf, toPayee } from '../../pay/facts';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { days } from '../../text/words';
  import Amount from '../../ui/Amount.svelte';
  import Choices from '../../ui/Choices.svelte';
  import Facts from '../../ui/Facts.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';

  let { id }: { id: string } = $props();
  const authorization = query<ServiceAuthorization>(() => `${session.account}/services/${id}`);
  const title = $derived(t('Authorize a service', '授权服务'));
  let typed = $state('');
  let life = $state(90);

  async function authorize({ service, merchant_account, service_title = '' }: ServiceAuthorization) {
    const day_max = amountOf(typed);
    const merchant = toPayee(await get<Payee>(`${merchant_account}/payee`));
    sheet.open({
      title, facts: [merchant, [t('Service', '服务'), service_title], [t('Each day', '每日限额'), money(day_max)], [t('Valid for', '有效期'), days(life)]],
      path: `${session.account}/${service}:authorize`, body: { day_max, ttl_ms: life * DAY_MS }, password: 'field', next: '/mandates',
    });
  }
</script>

<Screen {title} back="/score">
  <Loaded query={authorization}>
    {#snippet children(current)}
      <div class="list">
        <Row icon="shop" payee={current.merchant_account} note={t('It can then start orders and collect them without asking you. You can revoke this under Mandates.', '授权后商户可直接下单并扣款，无需你确认。可在“免密与自动扣款”中关闭。')} />
      </div>
      <div class="card"><Facts facts={[[t('Service', '服务'), current.service_title ?? ''], [t('Largest order', '单笔上限'), money(current.risk_cap)]]} /></div>
      {#if current.authorized}<p class="warning">{t('It is authorized already. This replaces its limit and its end.', '该服务已授权，本次操作将替换限额和有效期。')}</p>{/if}
      <Form verb={t('Authorize', '确认授权')} run={() => authorize(current)}>
        <Amount bind:value={typed} title={t('At most each day', '每日限额')} />
        <Choices title={t('Valid for', '有效期')} choices={[30, 90, 365].map((value) => ({ value, title: days(value) }))} bind:value={life} />
      </Form>
    {/snippet}
  </Loaded>
</Screen>
