<!-- Freezing needs no password, so that it works when the password is lost or locked. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { write } from '../../api/write';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Status from '../../ui/Status.svelte';

  async function run() {
    await write(`${session.account}:freeze`, { scope: 'debit', authority: 'user' });
    replace('/');
  }
</script>

<Screen title={t('Freeze the wallet', '冻结钱包')} back="/me">
  <div class="card">
    <Status
      tone="warn" title={t('Lost your phone or password?', '手机丢失或密码泄露？')}
      text={t('A frozen wallet makes no new payments. It still receives money, and credit autopay and Pay Score orders are still collected. Only customer support can unfreeze it.', '冻结后不能发起付款，但仍可收款，信用自动还款和支付分订单照常扣款。解冻须联系客服。')}
    />
  </div>
  <Form verb={t('Freeze now', '立即冻结')} look="danger" {run} />
</Screen>
