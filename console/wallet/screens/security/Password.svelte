<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { Security } from '../../api/resources';
  import { write } from '../../api/write';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { Mistake } from '../../text/problems';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Message from '../../ui/Message.svelte';
  import Screen from '../../ui/Screen.svelte';
  import SignIn from '../SignIn.svelte';

  const security = query<Security>(() => `${session.account}/security`);
  const body = $state({ old_password: '', new_password: '' });
  let again = $state('');

  const isTrivial = (password: string) => /^(\d)\1+$/.test(password) || ['01234567890', '09876543210'].some((run) => run.includes(password));

  // After a change, the next read finds that the session has ended.
  async function run() {
    if (isTrivial(body.new_password)) throw new Mistake(t('That is too easy to guess. Avoid equal or consecutive digits.', '密码过于简单，请勿使用相同或连续的数字。'));
    if (again !== body.new_password) throw new Mistake(t('The two new passwords differ.', '两次输入的新密码不一致。'));
    await write(`${session.account}/password:set`, { ...body });
    replace('/me');
  }
</script>

<Screen title={t('Payment password', '支付密码')} back="/me">
  <Loaded query={security}>
    {#snippet children({ password, protection })}
      {#if password.is_set || session.credential?.can_set_first_password}
        <Form verb={t('Set the password', '设置密码')} {run}>
          <div class="card stack">
            {#if password.is_set}
              <label>{t('Current password', '当前密码')}<input type="password" bind:value={body.old_password} autocomplete="off" required /></label>
            {/if}
            <label>{t('New password, at least 6 characters', '新密码（至少 6 位）')}<input type="password" bind:value={body.new_password} autocomplete="new-password" minlength="6" maxlength="64" required /></label>
            <label>{t('Repeat it', '再次输入')}<input type="password" bind:value={again} autocomplete="new-password" required /></label>
          </div>
          {#if protection.standing_authorizations.some(({ scope }) => scope === 'bills')}
            <p class="warning">{t('This also ends the autopay of your household bills. Turn it on again afterwards, under Utilities.', '生活缴费的自动缴费也会失效，请在修改后到“生活缴费”重新开启。')}</p>
          {/if}
          <p class="note"><Message text={t('A new password signs out every device, removes your passkeys, and turns off the payment code, autopays and repayment plans. If you forgot yours, contact customer support.', '修改密码后所有设备将退出登录，通行密钥、付款码、自动扣款和还款计划也会失效。忘记密码请联系客服。')} /></p>
        </Form>
      {:else}
        <p class="note">{t('To choose your first payment password, sign in again and confirm your identity, or contact customer support.', '首次设置支付密码需重新登录并验证身份，或联系客服。')}</p>
        <SignIn />
      {/if}
    {/snippet}
  </Loaded>
</Screen>
