<script lang="ts">
  import { withQuery } from '../../api/http';
  import { t } from '../../state/preferences.svelte';
  import type { Query } from '../../state/query.svelte';
  import { href } from '../../state/route.svelte';
  import { money } from '../../text/money';
  import Badge from '../../ui/Badge.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Party from '../../ui/Party.svelte';
  import Sliced from '../../ui/Sliced.svelte';
  import type { Item, Standing } from './standing';

  /** The last is the lender's work list, if the item is a case of one. */
  const KINDS: Record<Item['kind'], [english: string, chinese: string, list?: string]> = {
    arrears: ['Arrears', '逾期欠款', 'overdue'], written_off: ['Written-off debt', '已核销欠款'], credit_bill: ['Credit bill', '信用账单'],
    household_bill: ['Household bill', '生活缴费账单'], service_order: ['Unpaid Pay Score order', '待支付的支付分订单'],
    offer: ['Offer to accept', '待收款的转账'], autopay_ended: ['Autopay ended by a new password', '自动缴费因修改密码失效'],
    dispute: ['Dispute', '消费争议', 'dispute'], restructuring: ['Restructuring request', '重组申请', 'restructuring'],
    application: ['Credit application', '授信申请', 'application'], hold: ['Hold', '预授权'], in_use: ['Pay Score order in use', '使用中的支付分订单'],
    sent_offer: ['Offer sent', '待对方收款的转账'], envelope: ['Red envelope', '未领完的红包'],
  };

  let { account, standing }: { account: string; standing: Query<Standing> } = $props();
  const title = $derived(t('Open items', '未结事项'));
</script>

<Panel {title}>
  <Loaded query={standing}>
    {#snippet children({ items, isCut })}
      {#if items.length}
        <Sliced {title} rows={items} headings={[t('Item', '事项'), t('With', '对方'), t('Due', '期限'), t('#Amount', '#金额')]}>
          {#snippet row({ kind, subject, party, amount, dueDate, isLate, daysLate }: Item)}
            {const [english, chinese, list] = $derived(KINDS[kind])}
            <th scope="row">
              {#if list}<a href={withQuery(href('lending', list), { name: subject })}>{t(english, chinese)}</a>{:else}<Name name={subject} text={t(english, chinese)} />{/if}
            </th>
            <td><Party name={party} self={account} /></td>
            <td>
              {dueDate ?? (isLate ? '' : '–')}
              {#if isLate}<Badge value="overdue" text={daysLate ? t(`${daysLate} ${daysLate === 1 ? 'day' : 'days'} overdue`, `逾期 ${daysLate} 天`) : undefined} />{/if}
            </td>
            <td class={['number', { loss: isLate }]}>{amount && money(amount)}</td>
          {/snippet}
        </Sliced>
      {:else}
        <p class="muted">{t('Nothing is due or waiting.', '没有待还、待缴或待处理的事项。')}</p>
      {/if}
      {#if isCut}<p class="note">{t('This account is too busy to search in full, so there may be more.', '该账户记录过多，未能全部查找，可能还有其他事项。')}</p>{/if}
    {/snippet}
  </Loaded>
</Panel>
