import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as demo from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { customer } from '../support/secure.js';

test('Wallet size: the first screen loads under 150 kB', async (context) =>
  onPhone(await signedIn(await customer('Lin')), {}, async (phone) => {
    await phone.sees('A card was added');
    await phone.page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
    const loads = await phone.page.evaluate(() => performance.getEntries().filter((entry) => 'transferSize' in entry).map(({ name, transferSize }) => [name, transferSize]));
    const bytes = loads.reduce((sum, [, size]) => sum + size, 0);
    context.diagnostic(`${bytes} bytes in ${loads.length} requests`);
    assert(loads.some(([name, size]) => name.endsWith('wallet.js') && size > 10_000), 'the script was not measured');
    assert(bytes < 150_000, `${bytes} bytes`);
  }));

test('Wallet demo: a visitor picks a customer, and stays on the route', () =>
  onPhone(`${demo.origin}/wallet#/me`, {}, async (phone) => {
    await phone.sees('246810');
    assert.equal(await phone.main.getByRole('button').count(), 4);
    await phone.audit('demo');
    await phone.page.getByRole('button', { name: 'acc_lan' }).click();
    await phone.sees((await demo.api('accounts/acc_lan')).name.split('/')[1]);
    await phone.control('Sign out').waitFor();
  }));
