<!-- A transfer, a purchase or any other line of the balance that has no order's page. -->
<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import { time } from '../../../src/text/time';
  import { postingsAt } from '../../api/postings';
  import { word } from '../../text/words';
  import Facts from '../../ui/Facts.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Name from '../../ui/Name.svelte';
  import Reference from '../../ui/Reference.svelte';
  import ReportFraud from '../../ui/ReportFraud.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import { isReportable, kindOf, otherOf, payeeOf, postingId } from './postings';

  let { id }: { id: string } = $props();
  const found = new Query(() => id, async () => (await postingsAt(Number(/^\d{1,13}/.exec(id)?.[0] ?? 0))).filter((posting) => postingId(posting) === id));
</script>

<Screen title={t('Details', '交易详情')} back="/bills">
  <Loaded query={found}>
    {#snippet children([posting])}
      {#if posting}
        {const [payee, other, isCredited] = $derived([payeeOf(posting), otherOf(posting), posting.side === 'credit'])}
        <div class="card stack">
          <div class="center">
            {#if payee}<h2><Name of={payee} /></h2>{/if}
            <p class="figure">{isCredited ? '+' : '−'}{money(posting.amount)}</p>
            <p class="note">{isCredited ? t('Added to your balance', '已存入余额') : t('Taken from your balance', '已从余额扣除')}</p>
          </div>
          <Facts
            facts={[
              [t('Kind', '类型'), word(kindOf(posting))], [t('Note', '备注'), posting.memo ?? ''], [t('Time', '时间'), time(posting.post_time)],
              [t('Balance after', '交易后余额'), money(posting.balance)],
            ]}
          />
        </div>
        {#if other.includes('/credit-lines/')}<div class="list"><Row icon="credit" title={word(idOf(other))} href="/line/{idOf(other)}" /></div>{/if}
        <Reference of={posting.transfer} other={payee} />
        {#if payee && isReportable(posting)}<ReportFraud transfer={posting.transfer} {payee} />{/if}
      {:else}
        <p class="card empty">{t('This does not exist. Check the link.', '内容不存在，请检查链接。')}</p>
      {/if}
    {/snippet}
  </Loaded>
</Screen>
