<script lang="ts">
  import { freeze, unfreeze } from '../../actions/accounts';
  import { idOf } from '../../api/http';
  import type { Account, Security } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { label } from '../../text/labels';
  import { methodName } from '../../text/methods';
  import { money } from '../../text/money';
  import { time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { account }: { account: Account } = $props();
  const security = query<Security>(() => `${account.name}/security`);

  /** The orders, and the freezes that have none, such as the owner's. */
  function freezesOf(orders: NonNullable<Security['freeze_orders']>) {
    return account.freezes.flatMap((held) => {
      const own = orders.filter((order) => order.authority === held.authority);
      return own.length > 0 ? own : [{ ...held, reference: '' }];
    });
  }

  function passwordText({ is_set, attempts_left, unlock_time }: Security['password']) {
    if (unlock_time) return t(`Locked until ${time(unlock_time)}`, `锁定至 ${time(unlock_time)}`);
    return is_set ? t(`Set, ${attempts_left} attempts left`, `已设置，还可尝试 ${attempts_left} 次`) : t('Not set', '未设置');
  }
</script>

<Panel title={t('Security', '安全状态')}>
  {#snippet tools()}<Act action={freeze(account)} text={t('Freeze', '冻结')} />{/snippet}
  <Loaded query={security}>
    {#snippet children({ password, protection, cards, risk_decisions: [decision], service_authorizations = [], has_more_service_authorizations, credit_autopays = [], freeze_orders = [] })}
      <dl class="facts">
        <dt>{t('State', '状态')}</dt>
        <dd class="stack tight">
          {#each freezesOf(freeze_orders) as held (`${held.authority} ${held.reference}`)}
            <div class="row">
              <Badge value="frozen" />{label(held.authority)} · {label(held.scope)}{held.reference && ` · ${held.reference}`}
              <Act action={unfreeze(account, held)} />
            </div>
          {:else}
            <div><Badge value={account.state} /></div>
          {/each}
        </dd>
        <dt>{t('Protection', '钱包保护')}</dt>
        <dd>{protection.is_protected ? t('Every debit needs an authorization', '每笔支出均需授权') : t('Off', '未开启')}</dd>
        <dt>{t('Payment password', '支付密码')}</dt>
        <dd>{passwordText(password)}</dd>
        <dt>{t('Enabled methods', '已开启的验证方式')}</dt>
        <dd>{protection.enabled_methods?.map(methodName).join(', ') || t('None', '无')}</dd>
        <dt>{t('Device keys', '设备密钥')}</dt>
        <dd>
          {#each protection.device_keys ?? [] as key (key.name)}
            <p title={idOf(key.name)}><bdi>{key.label || idOf(key.name)}</bdi> · {key.credential_id ? t('passkey', '通行密钥') : t('app', '应用')} · {time(key.create_time).slice(0, 16)}{key.needs_confirmation ? t(' · unconfirmed', ' · 待确认') : ''}</p>
          {:else}
            {t('None', '无')}
          {/each}
        </dd>
        <dt>{t('Cards', '银行卡')}</dt>
        <dd>{cards.map((card) => `${card.label || card.brand} •••• ${card.last_four}`).join(', ') || t('None', '无')}</dd>
        <dt>{t('Services that collect', '可扣款的服务')}</dt>
        <dd>
          {#each service_authorizations as { service, day_max, expire_time } (service)}
            <p>
              <Name name={service} />
              {#if day_max}· {t(`${money(day_max)} a day`, `每日 ${money(day_max)}`)}{/if}
              {#if expire_time}· {t('until', '有效期至')} {time(expire_time)}{/if}
            </p>
          {:else}
            {has_more_service_authorizations ? '' : t('None', '无')}
          {/each}
          {#if has_more_service_authorizations}<p class="note">{t('There may be more.', '可能还有更多。')}</p>{/if}
        </dd>
        <dt>{t('Credit autopay', '信用自动还款')}</dt>
        <dd>{credit_autopays.map(({ line, autopay }) => `${idOf(line)} · ${label(autopay)}`).join(', ') || t('None', '无')}</dd>
        <dt>{t('Last risk decision', '最近风控结果')}</dt>
        <dd>{decision ? `${label(decision.verdict)} · ${time(decision.decide_time)}` : t('None', '无')}</dd>
      </dl>
    {/snippet}
  </Loaded>
</Panel>
