<!-- Everything that can take money without the password. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { methodName } from '../../../src/text/methods';
  import { money } from '../../../src/text/money';
  import type { Household, Money, Security } from '../../api/resources';
  import { write } from '../../api/write';
  import { session } from '../../state/session.svelte';
  import { cardName, productName, word } from '../../text/words';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { monthly } from '../household/household';

  interface Mandate { title: string; payee?: string; notes: (string | undefined)[]; path: string; body?: object }

  const security = query<Security>(() => `${session.account}/security`);
  const household = query<Household>(() => (security.data?.protection.standing_authorizations.some(({ scope }) => scope === 'bills') ? `${session.account}/household` : ''));
  const each = (max?: Money) => max && t(`${money(max)} at a time`, `单笔 ${money(max)}`);
  const daily = (max?: Money) => max && t(`${money(max)} a day`, `每日 ${money(max)}`);

  function mandatesOf({ protection, cards, service_authorizations, credit_autopays }: Security): Mandate[] {
    const standing = protection.standing_authorizations.map(({ name, scope, payee, payment_max, day_max }) => {
      if (scope === 'bills') {
        const link = household.data?.links.find((one) => one.name === payee);
        return { title: t('Household bills', '生活缴费'), payee: link?.biller_account, notes: [link?.customer_number, payment_max && monthly(payment_max)], path: `${name}:revoke` };
      }
      const card = cards.find((bound) => bound.name === payee);
      return { title: word(scope), payee: scope === 'account' ? payee : undefined, notes: [card && cardName(card), each(payment_max), daily(day_max)], path: `${name}:revoke` };
    });
    const services = service_authorizations.filter(({ authorized }) => authorized).map(({ service, day_max }) => ({
      title: '', payee: `${session.account}/${service}`,
      notes: [t('Pay Score service', '支付分服务'), daily(day_max)], path: `${session.account}/${service}:withdraw`,
    }));
    const lines = credit_autopays.map(({ line, autopay }) => ({
      title: productName(line), notes: [t('Autopay', '自动还款'), word(autopay)], path: `${line}:set-autopay`, body: { autopay: 'off' },
    }));
    const methods = (protection.enabled_methods ?? []).map((method) => ({
      title: methodName(method), notes: [t('In place of the password', '代替支付密码')], path: `${session.account}/verification-methods:disable`, body: { method },
    }));
    return [...standing, ...services, ...lines, ...methods];
  }
</script>

<Screen title={t('Mandates', '免密与自动扣款')} back="/me">
  <Loaded query={security}>
    {#snippet children(current)}
      <div class="list">
        {#each mandatesOf(current) as { title, payee, notes, path, body } (path + title)}
          <Row {title} {payee} note={notes.filter(Boolean).join(' · ')}><Form verb={t('Revoke', '关闭')} look="small danger" run={() => write(path, body)} /></Row>
        {:else}
          <p class="empty">{t('Nothing can take money without your password or a passkey.', '没有免密或自动扣款项目。')}</p>
        {/each}
      </div>
    {/snippet}
  </Loaded>
</Screen>
