import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visit } from '../support/browser.js';
import { api, shell, keyedGateway } from '../support/demo.js';

test('Keys: sign in, see only the tenant’s data, rotate and revoke', async () => {
  const { origin, rootKey, env } = await keyedGateway();
  const anything = [/\/v1\//];
  await visit('webhooks', { origin, env, refusals: [/\/(caller|endpoint)$/] }, async (operator) => {
    await operator.signIn(`pk_${'0'.repeat(64)}`);
    await operator.sees('UNAUTHENTICATED');
    await operator.audit('sign-in');
    await operator.signIn(rootKey);
    const create = await operator.fill('Create an API key', { name: 'shop', tenant: '7' });
    const { Secret: shopKey } = await operator.submitForSecrets();
    const readKey = await shell(create.replace('shop', 'reader').replace('scope tenant', 'scope read'), env);
    assert.equal(await operator.page.getByRole('link', { name: 'Faults' }).count(), 0);

    await visit('accounts', { origin, env: { ...env, PAYCORE_API_KEY: shopKey }, refusals: anything }, async (tenant) => {
      await tenant.signIn(shopKey);
      await tenant.sees('Nothing here.');
      assert.equal(await tenant.page.getByRole('link', { name: 'Cluster' }).count(), 0);
      await tenant.act('Open an account', { alias: 'acc_own' });
      await tenant.page.evaluate((hash) => (location.hash = hash), `#/${(await api('accounts/acc_lin')).name}`);
      await tenant.sees('ACCOUNT_NOT_FOUND');
      await tenant.follow('← Accounts');
      await tenant.page.reload();
      await tenant.row('acc_own').waitFor();
      assert.equal(await tenant.row().count(), 1);

      const rotate = await operator.fill(operator.button('Rotate', operator.row('shop', 'Never')));
      assert.match((await operator.submitForSecrets()).Secret, /^pk_/);
      await assert.rejects(operator.run(rotate), /NAME_TAKEN/);
      await operator.act(operator.button('Revoke', operator.row('shop', 'Never').filter({ hasNotText: 'next' })), { credentials: 'keep' });
      await operator.row('keys/shop', 'key:root').first().waitFor();
      await operator.audit('keys');
      await tenant.follow('Red envelopes');
      await tenant.page.getByLabel('API key').waitFor();

      await tenant.signIn(readKey);
      await tenant.sees('Nothing here.');
      assert.equal(await tenant.button('Send a red envelope').count(), 0);
    });

    await operator.fill('Create an API key', { name: 'lost' });
    await operator.submitAndLoseAnswer();
    await operator.submit();
    await operator.sees('its secret is lost', operator.dialog);
    await operator.button('Cancel').click();

    await operator.follow('Accounts');
    await operator.page.getByLabel('Acting for tenant').fill('7');
    await operator.button('Switch').click();
    await operator.follow('acc_own');
    await operator.act('Freeze');
    await operator.button('Sign out').click();
    await operator.page.reload();
    await operator.page.getByLabel('API key').waitFor();
  });
});
