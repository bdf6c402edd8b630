import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { visit } from '../support/browser.js';
import { api, fen, open } from '../support/demo.js';

for (const account of ['acc_hooked', '']) {
  test(`Webhooks: see why a delivery to ${account || 'the tenant'} failed, replay it, and rotate the secret`, async (context) => {
    let status = 503;
    const receiver = createServer((_, response) => response.writeHead(status).end()).listen(0, '127.0.0.1');
    context.after(() => receiver.close().closeAllConnections());
    await once(receiver, 'listening');
    if (account) await open(account);

    await visit(`webhooks/${account}`, { refusals: [/\/endpoint$/] }, async (user) => {
      await user.sees('No endpoint is set.');
      await user.act('Set URL', { url: `http://127.0.0.1:${receiver.address().port}/` });
      const { transfer } = await api('transfers', { debit_account: 'acc_lin', credit_account: account || 'acc_wang', amount: fen(100) });
      await user.row('Failed', 'HTTP 503').first().waitFor();
      await user.sees('Awaiting a retry');
      status = 204;
      await user.act('Replay');
      await user.row('Delivered', 'HTTP 204').first().waitFor();

      const show = await user.fill('Secret');
      const before = await user.submitForSecrets();
      const rotate = await user.fill('Rotate', { old: 'keep' });
      await user.submitAndLoseAnswer();
      const after = await user.submitForSecrets();
      const path = account ? `accounts/${account}/endpoint` : 'endpoint';
      const { signing_secrets, sealing_keys } = await api(`${path}/secret`);
      assert.deepEqual([after['Encryption key'], after['Previous encryption key']], sealing_keys);
      assert.deepEqual([after['Signing secret']], signing_secrets);
      assert.notEqual(before['Signing secret'], signing_secrets[0]);
      assert.equal(before['Encryption key'], sealing_keys[1]);
      assert((await user.run(show)).includes(sealing_keys[0]));
      await user.run(rotate);

      if (account) {
        await user.row('Opening balance').first().waitFor();
        await user.audit('webhooks');
        await user.page.evaluate((hash) => (location.hash = hash), `#/payments/${transfer.split('/')[1]}`);
        await user.row('account.credited', 'Delivered').waitFor();
        await user.page.goBack();
      }

      const { url } = await api(path);
      const filter = account ? { without_postings: true } : { types: ['charge.*', 'hold.expired'] };
      await api(`${path}:set`, { url: `${url}old`, header: { name: 'X-Token', value: 'a' }, ...filter });
      await user.sees(`${url}old`);
      await user.act('Set URL', { url, header: 'b' });
      const endpoint = await api(path);
      assert.deepEqual(endpoint, { ...endpoint, url, header_name: 'X-Token', ...filter });
      await user.act('Stop');
      await user.sees('Off', user.panel('Webhook endpoint'));
    });
  });
}
