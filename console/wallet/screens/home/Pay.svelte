<!-- Pays an account. Only a merchant's printed code can be paid with credit. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { describe } from '../../api/payees';
  import type { Payee } from '../../api/resources';
  import Plans from '../../pay/Plans.svelte';
  import Sources from '../../pay/Sources.svelte';
  import { type Source, amountOf, readAmount } from '../../pay/facts';
  import { purchase } from '../../pay/purchase';
  import { sheet } from '../../pay/sheet.svelte';
  import { route } from '../../state/route.svelte';
  import Amount from '../../ui/Amount.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';

  let { id }: { id: string } = $props();
  const payee = query<Payee>(() => `accounts/${id}/payee`);
  const isScanned = $derived(Boolean(route.options.scanned));
  let typed = $state('');
  let source = $state.raw<Source>();
  let periods = $state(0);
  let note = $state('');
  const takesNote = $derived(!isScanned && !source?.card);

  async function pay(owner: Payee) {
    const confirmation = await purchase(isScanned ? `paycore:${owner.account}` : owner.account, owner, amountOf(typed), source ?? {}, periods, takesNote ? note.trim() : '');
    sheet.open({ ...confirmation, next: '/' });
  }
</script>

<Screen title={isScanned ? t('Pay a merchant', '向商户付款') : t('Transfer', '转账')} back="/">
  <Loaded query={payee}>
    {#snippet children(owner)}
      {const { name, id: short } = $derived(describe(owner))}
      <div class="list"><Row icon={isScanned ? 'shop' : 'person'} title={name || short} note={name && short} /></div>
      <Form look="primary pinned" verb={t('Continue', '下一步')} run={() => pay(owner)}>
        <Amount bind:value={typed} />
        {#if !isScanned}
          <label class="card">
            {t('Note', '转账说明')}
            <!-- 80 characters fit the API's 256 bytes in any script. -->
            <input bind:value={note} placeholder={t('Optional', '选填')} maxlength="80" autocomplete="off" disabled={!takesNote} />
            <small>{takesNote ? t('You both see it.', '收付款双方可见。') : t('A transfer from a card is sent without a note.', '用银行卡转账时不附带说明。')}</small>
          </label>
        {/if}
        <Sources bind:source hasCredit={isScanned} />
        {#if source?.line}<Plans line={source.line} operation="pay" amount={readAmount(typed)} bind:periods />{/if}
      </Form>
    {/snippet}
  </Loaded>
</Screen>
