<!-- A choice among the balance, the customer's own cards and the lines that pay merchants. -->
<script lang="ts">
  import { idOf } from '../../src/api/http';
  import { t } from '../../src/state/preferences.svelte';
  import { query } from '../../src/state/query.svelte';
  import { money } from '../../src/text/money';
  import { lends } from '../api/lines';
  import type { Account, CreditLine, Customer, Money, Page } from '../api/resources';
  import { session } from '../state/session.svelte';
  import { cardKind } from '../text/words';
  import Choices from '../ui/Choices.svelte';
  import { type Source, sourceName } from './facts';

  interface Props { source?: Source; balance?: Money; title?: string; hasBalance?: boolean; hasCredit?: boolean; except?: string }
  let { source = $bindable(), balance = $bindable(), title = t('Pay from', '付款方式'), hasBalance = true, hasCredit = false, except }: Props = $props();

  const account = query<Account>(() => (hasBalance ? session.account : ''));
  const customer = query<Customer>(() => `${session.account}/customer`);
  const lines = query<Page<CreditLine>>(() => (hasCredit ? `credit-lines?account=${session.account}` : ''));
  // The first card is the default, and few people mean to withdraw to a credit card.
  const cards = $derived((customer.data?.cards ?? []).toSorted((one, other) => Number(one.funding === 'credit') - Number(other.funding === 'credit')));
  const sources: Source[] = $derived([
    ...(hasBalance ? [{}] : []),
    ...cards.filter((card) => !card.is_others && card.name !== except).map((card) => ({ card })),
    ...(lines.data?.data ?? []).filter((line, _, all) => lends(line, all) && idOf(line.name) !== 'cash-loan').map((line) => ({ line })),
  ]);
  const keyOf = (each?: Source) => (each?.card ?? each?.line)?.name ?? '';
  $effect(() => void (source ??= sources[0]));
  $effect(() => void (balance = account.data?.available));

  const choices = $derived(
    sources.map((each) => {
      const available = (each.line ?? account.data)?.available;
      return { value: keyOf(each), title: sourceName(each), note: each.card ? cardKind(each.card) : available && t(`${money(available)} available`, `可用 ${money(available)}`) };
    }),
  );
</script>

{#if choices.length}
  <Choices {title} {choices} bind:value={() => keyOf(source), (key) => (source = sources.find((each) => keyOf(each) === key))} />
{:else if customer.data}
  <a class="button" href="#/add-card">{t('Add a card first', '请先添加银行卡')}</a>
{/if}
