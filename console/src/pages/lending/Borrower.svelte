<!-- The borrower's means and standing, beyond the case. -->
<script lang="ts">
  import { idOf, withQuery } from '../../api/http';
  import type { Account, CreditLine, Score } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { href } from '../../state/route.svelte';
  import { money } from '../../text/money';
  import { date } from '../../text/time';
  import Badge from '../../ui/Badge.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Paged from '../../ui/Paged.svelte';
  import Panel from '../../ui/Panel.svelte';

  let { account }: { account: string } = $props();
  const wallet = query<Account>(() => account);
  const score = query<Score>(() => `${account}/score`);
  const title = $derived(t('The wallet’s lines', '该钱包的额度'));
</script>

<div class="columns">
  <Panel title={t('Borrower', '借款人')}>
    <Loaded query={wallet}>
      {#snippet children({ available, create_time, freezes })}
        <dl class="facts">
          <dt>{t('Wallet opened', '开户日期')}</dt><dd>{date(create_time)}</dd>
          <dt>{t('Balance', '可用余额')}</dt><dd>{money(available)} {#if freezes.length}<Badge value="frozen" />{/if}</dd>
          <dt>{t('Pay Score', '支付分')}</dt>
          <dd>
            {#if score.problem?.code === 'SCORE_NOT_OPENED'}
              {t('None', '未开通')}
            {:else}
              <Loaded query={score}>
                {#snippet children({ score: points, zone, is_suspended, evidence: { on_time, defaults, complaints } })}
                  <a href={href('score', idOf(account))}>{points}</a> <Badge value={is_suspended ? 'suspended' : zone} />
                  <p class="note">{t(`Paid on time: ${on_time} · Defaults: ${defaults} · Complaints: ${complaints}`, `守约 ${on_time} 次 · 违约 ${defaults} 次 · 投诉 ${complaints} 次`)}</p>
                {/snippet}
              </Loaded>
            {/if}
          </dd>
        </dl>
      {/snippet}
    </Loaded>
  </Panel>
  <Panel {title}>
    <Paged {title} path={withQuery('credit-lines', { account })} headings={[t('Product', '产品'), t('State', '状态'), t('#Limit', '#额度'), t('#Owed', '#待还')]}>
      {#snippet row(line: CreditLine)}
        <th scope="row"><a href={href('credit', idOf(account))}>{idOf(line.name)}</a></th>
        <td><Badge value={line.state} /></td>
        <td class="number">{money(line.limit)}</td>
        <td class="number">{money(line.owed)}</td>
      {/snippet}
    </Paged>
  </Panel>
</div>
