<!-- How far the closing of the wallet has come, and where its money is. -->
<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { money } from '../../../src/text/money';
  import { date } from '../../../src/text/time';
  import type { Closure } from '../../api/resources';
  import { word } from '../../text/words';
  import Message from '../../ui/Message.svelte';
  import Row from '../../ui/Row.svelte';
  import Status from '../../ui/Status.svelte';

  let { closure }: { closure: Closure } = $props();
  const { notice = {}, unclaimed, payout, pending_payouts } = $derived(closure);
  const [end, review] = $derived([notice.close_time, notice.review_time].map((at) => at && date(at)));
  const blockers = $derived(notice.blockers?.map(word).join(t(', ', '、')));
  const cause = $derived(notice.cause === 'dormancy' ? t('It has not been used for a long time.', '钱包长期未使用。') : t('This follows a risk review.', '此决定依据风险审核作出。'));
</script>

<div class="card" role="status">
  {#if closure.state === 'open'}
    <Status tone="good" title={t('Your wallet stays open', '钱包不会被注销')} />
  {:else if closure.state === 'notified'}
    <Status
      tone="warn" title={t('Your wallet is to be closed', '钱包即将被注销')}
      text={t(`${cause} It is frozen, and closes on ${end}. Its balance is then kept for you.`, `${cause}钱包已冻结，将于 ${end} 注销，余额届时代为保管。`)}
    />
  {:else if closure.state === 'objected'}
    <Status
      tone="wait" title={t('Your objection is under review', '异议审核中')}
      text={t(`The wallet is frozen meanwhile. Without a decision by ${review}, it stays open.`, `审核期间钱包保持冻结。${review} 前未作决定，则不再注销。`)}
    />
  {:else if closure.state === 'closing'}
    <Status tone="warn" title={t('Your wallet is being closed', '钱包注销中')} text={blockers && t(`It is frozen, and is not closed yet because ${blockers}.`, `钱包已冻结，暂未注销的原因：${blockers}。`)} />
  {:else}
    <div class="stack">
      <h2>{t('This wallet is closed.', '钱包已注销。')}</h2>
      {#if unclaimed.amount}
        <p class="warning">{t(`${money(unclaimed)} is kept for you, and does not expire.`, `${money(unclaimed)} 已代为保管，不会过期。`)}</p>
        {#if notice.cause === 'risk'}
          <p><Message text={t('After a risk review, only customer support can pay it out.', '因风险审核注销，须联系客服领取。')} /></p>
        {:else}
          <a class="button primary" href="#/claim">{t('Claim it', '领取到银行卡')}</a>
        {/if}
      {/if}
      {#if payout}<Row icon="out" title={t('Payout to your card', '余额转出到卡')} note={pending_payouts ? word('under_way') : t('See the result', '查看结果')} href="/repayment/{idOf(payout)}" />{/if}
    </div>
  {/if}
</div>
