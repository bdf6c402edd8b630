<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { money } from '../../../src/text/money';
  import { time } from '../../../src/text/time';
  import type { Posting } from '../../api/resources';
  import { word } from '../../text/words';
  import type { IconName } from '../../ui/Icon.svelte';
  import Row from '../../ui/Row.svelte';

  let { posting }: { posting: Posting & { repayment_kind?: string } } = $props();

  const ICONS: Record<string, IconName> = {
    envelope: 'envelope', charge: 'shop', payment: 'shop', repayment: 'card', top_up: 'in', withdrawal: 'out', credit: 'credit', service_order: 'score',
  };
  const SCREENS: Record<string, string> = { envelopes: 'envelope', repayments: 'repayment', 'service-orders': 'order' };
  /** The kinds whose other side is a person or a merchant. */
  const NAMED = ['transfer', 'post', 'reversal', 'return', 'charge'];

  const kind = $derived(posting.exact_kind ?? (posting.kind === 'refund' ? 'refund' : (posting.repayment_kind ?? posting.kind)));
  const other = $derived(posting.counter_resource ?? posting.counter_account);
  const payee = $derived(NAMED.includes(kind) || other.startsWith('charges/') ? other : undefined);
  const screen = $derived(SCREENS[other.split('/')[0] ?? '']);
  const isIncome = $derived(posting.side === 'credit');
  const note = $derived([time(posting.post_time).slice(5, 16), posting.memo ?? (payee && word(kind))].filter(Boolean).join(' · '));
</script>

<Row
  icon={ICONS[kind] ?? 'transfer'} title={word(kind)} {payee} {note} end="{isIncome ? '+' : '−'}{money(posting.amount)}" {isIncome}
  href={screen && `/${screen}/${idOf(other)}`} isDense
/>
