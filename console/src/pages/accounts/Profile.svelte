<!-- Who the customer is, and the credit that they have. -->
<script lang="ts">
  import { idOf } from '../../api/http';
  import type { Account, CreditLine, Customer } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { href } from '../../state/route.svelte';
  import { money } from '../../text/money';
  import { date } from '../../text/time';
  import Badge from '../../ui/Badge.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { account, lines }: { account: Account; lines: CreditLine[] } = $props();
  const id = $derived(idOf(account.name));
  const customer = query<Customer>(() => `${account.name}/customer`);

  function checksOf({ is_name_checked, is_face_checked }: Customer) {
    const checks = [is_name_checked && t('name', '实名'), is_face_checked && t('face', '人脸')].filter(Boolean).join(t(' and ', '、'));
    return checks ? t(`${checks} verified`, `${checks}已验证`) : t('not verified', '未验证');
  }
</script>

<Panel title={t('Profile', '基本信息')}>
  {#snippet tools()}
    <a class="note" href={href('credit', id)}>{t('Cards and credit', '银行卡与信用')}</a>
    <a class="note" href={href('score', id)}>{t('Pay Score', '支付分')}</a>
  {/snippet}
  <Loaded query={customer}>
    {#snippet children(person)}
      <dl class="facts">
        <dt>{t('Opened', '开户日期')}</dt><dd>{date(account.create_time)}</dd>
        <dt>{t('Identity', '身份')}</dt><dd>{t(`Class ${person.class}, `, `${person.class} 类账户，`)}{checksOf(person)}</dd>
        {#if person.birth_date}<dt>{t('Born', '出生日期')}</dt><dd>{person.birth_date}</dd>{/if}
        {#if account.overdraft_limit}<dt>{t('Overdraft limit', '透支额度')}</dt><dd>{money(account.overdraft_limit)}</dd>{/if}
        {#if account.memo}<dt>{t('Memo', '备注')}</dt><dd>{account.memo}</dd>{/if}
        {#each Object.entries(account.metadata ?? {}) as [key, value] (key)}<dt><code>{key}</code></dt><dd>{value}</dd>{/each}
        {#each lines as { name, state, owed, limit } (name)}
          <dt>{idOf(name)}</dt>
          <dd>{t(`Owes ${money(owed)}, limit ${money(limit)}`, `待还 ${money(owed)}，额度 ${money(limit)}`)} <Badge value={state} /></dd>
        {/each}
      </dl>
    {/snippet}
  </Loaded>
</Panel>

<style>
  code { overflow-wrap: anywhere; }
</style>
