<script lang="ts">
  import { decisionsOf } from '../../actions/lending';
  import { type CaseKind, readCase } from '../../api/cases';
  import { t } from '../../state/preferences.svelte';
  import { Query } from '../../state/query.svelte';
  import { session } from '../../state/session.svelte';
  import Act from '../../ui/Act.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Borrower from './Borrower.svelte';
  import Facts from './Facts.svelte';
  import LineHistory from './LineHistory.svelte';
  import Restructuring from './Restructuring.svelte';

  let { kind, name, back }: { kind: CaseKind; name: string; back: string } = $props();
  const found = new Query(() => name, () => readCase(kind, name));
  const titles = $derived({
    application: t('Credit application', '授信申请'),
    overdue: t('Overdue line', '逾期账户'),
    dispute: t('Disputed purchase', '交易争议'),
    restructuring: t('Restructuring request', '债务重组申请'),
    appeal: t('Score appeal', '支付分申诉'),
    recovery: t('Debt to recover', '待追偿欠款'),
  });
</script>

<Heading title={titles[kind]} back={['lending', back]} />
<Loaded query={found}>
  {#snippet children(seen)}
    {const { line, isOpen } = $derived(seen)}
    {const mayRestructure = $derived(isOpen && line?.principal.amount && (kind === 'overdue' || kind === 'restructuring'))}
    <div class="columns">
      <Facts {seen} />
      <Panel title={t('Decision', '处理')}>
        {#if !isOpen}
          <p class="empty">{t('This case is no longer open.', '该事项已结束。')}</p>
        {:else if !session.canLend}
          <p class="empty">{t('To decide, sign in with a lender’s key.', '如需处理，请使用贷款方密钥登录。')}</p>
        {:else}
          <div class="decisions">
            {#each decisionsOf(seen) as action (action.title)}
              <Act {action} look="" isDecision />
              <p class="note">{action.hint}</p>
            {/each}
          </div>
          {#if mayRestructure}<p class="muted">{t('Or restructure the debt on the terms below.', '也可按下方方案重组欠款。')}</p>{/if}
        {/if}
      </Panel>
    </div>
    {#if line && mayRestructure}<Restructuring {seen} {line} />{/if}
    <Borrower account={seen.account} />
    {#if line}<LineHistory line={line.name} />{/if}
  {/snippet}
</Loaded>

<style>
  .decisions { display: grid; grid-template-columns: auto minmax(0, 1fr); align-items: center; gap: 0.7rem 0.9rem; }
</style>
