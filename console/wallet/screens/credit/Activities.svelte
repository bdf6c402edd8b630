<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { money } from '../../../src/text/money';
  import type { CreditActivity } from '../../api/resources';
  import { FAILURES } from '../../pay/follow';
  import { word } from '../../text/words';
  import Row from '../../ui/Row.svelte';
  import { activityAmount, activityTitle } from './activity';

  let { activities, product }: { activities: CreditActivity[]; product: string } = $props();
  const LOWERS_DEBT = ['repayment', 'refund', 'cancellation', 'correction'];
</script>

<div class="list">
  {#each activities as activity, index (index)}
    {const { name, kind, state, date, payee } = $derived(activity)}
    {const isCredit = $derived(state === 'done' && LOWERS_DEBT.includes(kind))}
    <Row
      title={activityTitle(activity)} payee={kind === 'purchase' ? payee : undefined} note={state === 'done' ? date : `${date} · ${word(state)}`}
      end="{isCredit ? '−' : ''}{money(activityAmount(activity))}" isIncome={isCredit} isVoid={FAILURES.includes(state)} href="/activity/{product}.{idOf(name)}"
    />
  {/each}
</div>
