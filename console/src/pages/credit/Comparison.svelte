<script lang="ts">
  import { idOf } from '../../api/http';
  import type { CreditLine } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { readMoney } from '../../text/money';
  import Panel from '../../ui/Panel.svelte';
  import Offer from './Offer.svelte';

  let { line }: { line: CreditLine } = $props();
  let typed = $state('');
  let asked = $state<string>();
  const amount = $derived(readMoney(asked ?? '', line.limit.currency));

  function submit(event: SubmitEvent) {
    event.preventDefault();
    asked = typed;
  }
</script>

<Panel title={t(`Compare instalments: ${idOf(line.name)}`, `分期比较：${idOf(line.name)}`)}>
  <form class="filters" onsubmit={submit}>
    <label>{t('Price of a purchase', '消费金额')}<input inputmode="decimal" placeholder="1200" required bind:value={typed} /></label>
    <button>{t('Compare 3, 6 and 12 periods', '比较 3、6、12 期')}</button>
  </form>
  {#if amount}
    <div class="tiles">{#each [3, 6, 12] as periods (periods)}<Offer {line} {amount} {periods} />{/each}</div>
  {:else if asked}
    <p role="alert">{t(`"${asked}" is not an amount of ${line.limit.currency}.`, `“${asked}”不是有效的 ${line.limit.currency} 金额。`)}</p>
  {/if}
</Panel>
