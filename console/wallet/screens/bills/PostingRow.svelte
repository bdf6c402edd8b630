<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { money } from '../../../src/text/money';
  import { time } from '../../../src/text/time';
  import type { Posting } from '../../api/resources';
  import { word } from '../../text/words';
  import type { IconName } from '../../ui/Icon.svelte';
  import Row from '../../ui/Row.svelte';
  import { isOwnMoney, kindOf, otherOf, payeeOf, postingId, purposeOf } from './postings';

  let { posting }: { posting: Posting } = $props();

  const ICONS: Record<string, IconName> = {
    envelope: 'envelope', charge: 'shop', payment: 'shop', repayment: 'card', top_up: 'in', withdrawal: 'out', service_order: 'score',
    from_card: 'card', to_card: 'card', from_credit: 'credit', credit_repayment: 'credit',
  };
  const SCREENS: Record<string, string> = { envelopes: 'envelope', repayments: 'repayment', 'service-orders': 'order', offers: 'offer' };

  const isCredited = $derived(posting.side === 'credit');
  const [kind, other, payee] = $derived([kindOf(posting), otherOf(posting), payeeOf(posting)]);
  const screen = $derived(SCREENS[other.split('/').at(-2) ?? '']);
  const isIncome = $derived(isCredited && !isOwnMoney(posting));
  const about = $derived(purposeOf(posting));
  // A memo or a name matters more than the time of day, and the line has no room for both.
  const when = $derived(time(posting.post_time).slice(5, posting.memo || about ? 10 : 16));
  const note = $derived([when, payee && (kind === 'refund' || !posting.memo) && word(kind), posting.memo].filter(Boolean).join(' · '));
</script>

<Row
  icon={ICONS[kind] ?? 'transfer'} title={word(kind)} {payee} {about} {note} end="{isCredited ? '+' : '−'}{money(posting.amount)}" {isIncome}
  href={screen ? `/${screen}/${idOf(other)}` : `/posting/${postingId(posting)}`} isDense
/>
