<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { money } from '../../../src/text/money';
  import type { CreditApplication, CreditLine } from '../../api/resources';
  import { write } from '../../api/write';
  import { amountOf } from '../../pay/facts';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { word } from '../../text/words';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Status from '../../ui/Status.svelte';
  import RateTable from './RateTable.svelte';

  let { id }: { id: string } = $props();
  const offer = query<{ line: CreditLine }>(() => `${session.account}/credit-lines/${id}/quote?operation=apply`);
  let born = $state('');
  let billDay = $state(1);
  let wanted = $state('');
  let answer = $state.raw<CreditApplication>();

  async function run() {
    const body = { product: id, birth_date: born, bill_day: billDay, requested_limit: wanted ? amountOf(wanted) : undefined };
    answer = (await write(`${session.account}/credit-applications`, body)).credit_application;
    if (!answer) replace('/credit');
  }
</script>

<Screen title={t(`Apply for ${word(id)}`, `申请${word(id)}`)} back="/credit">
  {#if answer}
    {const isGranted = $derived(answer.state === 'granted')}
    <div class="card" role="status">
      <Status tone={isGranted ? 'good' : answer.state === 'refused' ? 'bad' : 'warn'} title={word(answer.state)} text={answer.reasons.map(word).join(t('. ', '；'))} />
      {#if isGranted && answer.limit}<p class="figure center">{money(answer.limit)}</p>{/if}
    </div>
    {#if isGranted}<a class="button" href="#/rates/{id}">{t('Rates and penalties', '利率与罚息')}</a>{/if}
    <a class="button primary" href={isGranted ? `#/line/${id}` : '#/credit'}>{t('Done', '完成')}</a>
  {:else}
    <Loaded query={offer}>{#snippet children({ line })}<RateTable rates={line.rates} />{/snippet}</Loaded>
    <Form verb={t('Apply', '提交申请')} {run} disabled={!offer.data}>
      <div class="card stack">
        <p>{t('Your limit follows from your Pay Score and six months of payments. Applying is free.', '额度依据支付分和近六个月的交易评估，申请不收费。')}</p>
        <label>{t('Date of birth', '出生日期')}<input type="date" bind:value={born} required /></label>
        <label>{t('Billing day', '账单日')}<input type="number" bind:value={billDay} min="1" max="31" required /></label>
        <label>{t('Highest limit that you want (optional)', '期望额度上限（选填）')}<input bind:value={wanted} inputmode="decimal" /></label>
      </div>
    </Form>
  {/if}
</Screen>
