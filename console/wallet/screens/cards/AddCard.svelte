<!-- The bank checks the holder's name, and sends the code that binds the card. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { Customer } from '../../api/resources';
  import { readSettings } from '../../api/settings';
  import { write } from '../../api/write';
  import { sheet } from '../../pay/sheet.svelte';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';
  import Screen from '../../ui/Screen.svelte';

  const customer = query<Customer>(() => `${session.account}/customer`);
  let isStartingOver = $state(false);
  const waiting = $derived(isStartingOver ? undefined : customer.data?.card_verification);
  const body = $state({ bank: '', number: '', holder_name: session.isDemo ? 'Test Holder' : '', label: '', is_others: false });
  let banks = $state<string[]>([]);
  let code = $state('');
  void readSettings().then((settings) => {
    banks = settings.banks ?? [];
    body.bank ||= banks[0] ?? '';
  });

  function verify() {
    isStartingOver = false;
    sheet.open({
      title: t('Add a card', '添加银行卡'),
      facts: [[t('Card', '卡号'), `**** ${body.number.replace(/\D/g, '').slice(-4)}`], [t('Holder', '持卡人'), body.holder_name]],
      path: `${session.account}/cards:verify`, body: { ...body, number: body.number.trim() }, password: 'check',
    });
  }

  async function confirm(card: string) {
    await write(`${card}:confirm`, { code: code.trim() });
    replace('/cards');
  }
</script>

<Screen title={t('Add a card', '添加银行卡')} back="/cards">
  {#if waiting}
    <Form verb={t('Add the card', '完成添加')} run={() => confirm(waiting.card)}>
      <div class="card stack">
        <p>{t(`The bank has sent a code to the holder of the card ending in ${waiting.last_four}.`, `银行已向尾号 ${waiting.last_four} 的持卡人发送验证码。`)}</p>
        <label>{t('Code', '验证码')}<input bind:value={code} autocomplete="one-time-code" maxlength="10" required /></label>
        {#if session.isDemo}
          <p class="note">{t('The demo’s bank shows it at the “Card codes” address that the demo printed.', '演示银行的验证码见演示程序输出的“Card codes”地址。')}</p>
        {/if}
      </div>
    </Form>
    <button onclick={() => (isStartingOver = true)}>{t('Start again', '重新填写')}</button>
  {:else}
    <Form verb={t('Continue', '下一步')} run={verify}>
      <div class="card stack">
        <label>
          {t('Bank', '银行')}
          {#if banks.length}
            <select bind:value={body.bank}>{#each banks as bank (bank)}<option>{bank}</option>{/each}</select>
          {:else}
            <input bind:value={body.bank} autocapitalize="off" required />
          {/if}
        </label>
        <label>
          {t('Card number', '卡号')}
          <input bind:value={body.number} inputmode="numeric" autocomplete="cc-number" placeholder={session.isDemo ? '5555 5555 5555 4444' : ''} required />
        </label>
        <label>{t('Holder’s name', '持卡人姓名')}<input bind:value={body.holder_name} autocomplete="cc-name" required /></label>
        <label>{t('Label (optional)', '备注名（选填）')}<input bind:value={body.label} maxlength="64" /></label>
        <label>
          {t('Whose card', '卡片归属')}
          <select bind:value={body.is_others}>
            <option value={false}>{t('Mine', '本人')}</option>
            <option value={true}>{t('Someone else’s, to repay only', '他人（仅用于还款）')}</option>
          </select>
        </label>
      </div>
      <p class="note center">{t('The number goes to the bank, and is not stored.', '卡号仅发送给银行，不会保存。')}</p>
    </Form>
  {/if}
</Screen>
