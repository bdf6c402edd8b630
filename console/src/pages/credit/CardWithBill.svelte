<script lang="ts">
  import { repayCard } from '../../actions/cards';
  import type { Card, CardBill } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { money } from '../../text/money';
  import Act from '../../ui/Act.svelte';
  import Loaded from '../../ui/Loaded.svelte';

  let { account, card }: { account: string; card: Card } = $props();
  const bill = query<CardBill>(() => `${card.name}/bill`);
</script>

<div class="row">
  <div class="card">
    <p class="row apart"><strong>{card.label}</strong><span>{card.bank} {card.funding && t(card.funding, card.funding === 'debit' ? '储蓄卡' : '信用卡')}</span></p>
    <p class="row apart"><code>•••• {card.last_four}</code><span>{card.brand.toUpperCase()}</span></p>
  </div>
  <div class="bill">
    <Loaded query={bill}>
      {#snippet children(owed)}
        <p class="figure">{money(owed.amount)}</p>
        <p class="note">{t(`At least ${money(owed.minimum)} by ${owed.due_date}`, `${owed.due_date} 前最低还款 ${money(owed.minimum)}`)}</p>
        <Act action={repayCard(account, card, owed)} />
      {/snippet}
    </Loaded>
  </div>
</div>

<style>
  .card { display: grid; flex: 0 0 12rem; min-height: 7.4rem; padding: 0.8rem 0.9rem; align-content: space-between; border-radius: 10px; background: #1d4f5c; color: #fff; overflow-wrap: anywhere; }
  .card span { font-size: 0.75rem; }
  .bill { flex: 1 1 9rem; padding-left: 0.5rem; }
  .note { margin-bottom: 0.5rem; }
</style>
