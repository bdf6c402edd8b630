<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { CreditApplication, CreditLine, Page } from '../../api/resources';
  import { session } from '../../state/session.svelte';
  import { word } from '../../text/words';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Due from './Due.svelte';
  import Limit from './Limit.svelte';

  const lines = query<Page<CreditLine>>(() => `credit-lines?account=${session.account}`);
  const applications = query<Page<CreditApplication>>(() => `credit-applications?account=${session.account}&limit=5`);
  const products = $derived({
    'pay-later': t('Buy now, and pay next month or in instalments', '本月买，下月还，也可分期'),
    'cash-loan': t('Borrow cash, and repay at any time', '借款到余额或银行卡，随借随还'),
  });
</script>

<Screen title={t('Credit', '信用')}>
  <Loaded query={lines}>
    {#snippet children({ data })}
      {const open = $derived(data.filter(({ state, owed }) => state !== 'closed' || owed.amount))}
      {#each open as line (line.name)}
        <a href="#/line/{idOf(line.name)}"><Limit {line} all={data} /></a>
        <Due {line} />
      {/each}
      <div class="list">
        {#each Object.entries(products).filter(([product]) => !open.some(({ name }) => idOf(name) === product)) as [product, note] (product)}
          <Row icon="credit" title={t(`Apply for ${word(product)}`, `申请${word(product)}`)} {note} href="/apply/{product}" />
        {/each}
        {#each data.filter((line) => !open.includes(line)) as { name } (name)}
          <Row icon="bill" title={word(idOf(name))} note={t('Closed. See its bills and record.', '已关闭，可查看账单和记录')} href="/line/{idOf(name)}" />
        {/each}
      </div>
    {/snippet}
  </Loaded>
  <div class="list"><Row icon="score" title={t('Pay Score', '支付分')} note={t('Rent without a deposit, use first and pay later', '免押租借，先享后付')} href="/score" /></div>
  {#if applications.data?.data.length}
    <h2 class="heading">{t('Applications', '申请记录')}</h2>
    <div class="list">
      {#each applications.data.data as { name, product, state, reasons } (name)}
        <Row title={word(product)} note={reasons.map(word).join(t('. ', '；'))} end={word(state)} />
      {/each}
    </div>
  {/if}
</Screen>
