<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditLine } from '../../api/resources';
  import { productName, word } from '../../text/words';

  let { line }: { line: CreditLine } = $props();
</script>

<div>
  <p><b>{productName(line.name)}</b>{#if line.state !== 'active'}<span class="badge">{word(line.state)}</span>{/if}</p>
  <span class="label">{t('Available', '可用额度')}</span>
  <p class="figure">{money(line.available)}</p>
  <meter max={Number(line.limit.amount) || 1} value={Number(line.available.amount)} aria-label={t('Available', '可用额度')}></meter>
  <p class="label"><span>{t('Limit', '总额度')} {money(line.limit)}</span><span>{t('Owed', '待还')} {money(line.owed)}</span></p>
</div>

<style>
  div { --jade: var(--gold); --rule: #ffffff30; padding: 1.1rem 1.25rem; border-radius: 16px; background: linear-gradient(130deg, #12211d, #25453b); color: #fff; }
  p { display: flex; flex-wrap: wrap; align-items: baseline; justify-content: space-between; }
  b { margin-bottom: 0.9rem; color: var(--gold); }
  .label { font-size: 0.875rem; }
</style>
