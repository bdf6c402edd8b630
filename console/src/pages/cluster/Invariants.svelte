<script lang="ts">
  import type { Rush } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { rush }: { rush?: Rush } = $props();

  const invariants = $derived([
    ['books_balance', t('The books balance', '账目平衡'), t('An audit of all shards finds no discrepancy.', '对全部分片的审计没有发现差异。')],
    ['money_conserved', t('No money is lost', '资金不增不减'), t('Together, the wallets hold what they were opened with.', '钱包总额等于期初总额。')],
    ['exactly_once', t('Each payment happens once', '每笔恰好一次'), t('Each wallet holds what its acknowledgements add up to.', '每个钱包的余额与已确认的结果一致。')],
  ]);
</script>

<Panel title={t('Invariants', '不变量')}>
  {#snippet tools()}
    <span class="note">
      {#if rush}
        {t(`Checks so far: ${rush.checks}. The wallets belong to tenant ${rush.tenant}.`, `已检查 ${rush.checks} 次。钱包属于租户 ${rush.tenant}。`)}
      {:else}
        {t('Start a New Year’s Eve rush, and then break a node.', '开始除夕高峰，然后试着破坏一个节点。')}
      {/if}
    </span>
  {/snippet}
  {#if rush?.error}<p role="alert">{rush.error}</p>{/if}
  <ul class="tiles">
    {#each invariants as [name, title, meaning] (name)}
      {const found = $derived(rush?.invariants.find((invariant) => invariant.name === name))}
      <li>
        <div class="row">
          <h3>{title}</h3>
          {#if found}
            <Badge tone={found.holds ? 'good' : 'bad'} text={found.holds ? t('✓ Holds', '✓ 成立') : t('Violated', '被违反')} />
          {:else}
            <Badge text={t('Not checked', '未检查')} />
          {/if}
        </div>
        <p class="note">{found?.detail || meaning}</p>
      </li>
    {/each}
  </ul>
</Panel>
