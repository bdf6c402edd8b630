import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP } from '../support/browser.js';
import { fen } from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { api, balanceOf, bindDeclinedCard, customer, merchant } from '../support/secure.js';

test('Wallet envelopes: two browsers race for the last share', async () => {
  const [sender, ...rivals] = [await customer('Lin'), await customer('Chen'), await customer('Zhou')];
  await onPhone(await signedIn(sender, '/envelopes'), {}, async (phone) => {
    await phone.fill({ Total: '500', Shares: '2', Greeting: MARKUP });
    await phone.tap('Put the money in');
    await phone.sees('Each share must be ¥0.01 to ¥200.00.');
    await phone.fill({ Total: '88' });
    await phone.audit('send-envelope');
    await phone.tap('Put the money in');
    await phone.approve(/¥88\.00 To Whoever opens the link Shares: 2 From Balance Fee Free/);
    const route = new URL(await phone.page.getByLabel('Link').inputValue()).hash.slice(1);
    await phone.audit('share-envelope');
    await phone.tap('Open');
    await phone.sees('Added to your balance');

    const options = { refusals: [/:claim$/] };
    await onPhone(await signedIn(rivals[0], route), options, async (first) =>
      onPhone(await signedIn(rivals[1], route), options, async (second) => {
        const both = [first, second];
        await first.sees(MARKUP);
        await first.audit('sealed-envelope');
        // Neither claim leaves before both are made.
        const held = [];
        const hold = (claim) => held.push(claim) === 2 && Promise.all(held.map((each) => each.continue()));
        for (const { page } of both) await page.route(/:claim$/, hold);
        await Promise.all(both.map((each) => each.tap('Open')));
        const ends = await Promise.all(both.map((each) => each.main.getByText(/Added to your balance|Too slow/).first().innerText()));
        assert.deepEqual(ends.toSorted(), ['Added to your balance', 'Too slow! Every share is taken.']);

        const winner = ends.indexOf('Added to your balance');
        await both[winner].tap('See everyone’s shares');
        await both[winner].sees('Luckiest');
        await both[winner].audit('opened-envelope');
        const { shares } = await api(route.replace('/envelope', 'envelopes'));
        assert.deepEqual(shares.map(({ account }) => account), [sender, rivals[winner]]);
        await both[winner].tap('Back');
        await both[winner].sees(`+¥${(shares[1].amount.amount / 100).toFixed(2)}`);
        assert.deepEqual([await balanceOf(rivals[winner]), await balanceOf(rivals[1 - winner])], [1_000_000 + shares[1].amount.amount, 1_000_000]);
      }),
    );
  });
});

test('Wallet envelopes: one whose card is declined neither waits nor is listed as sent', async () => {
  const me = await customer('Lin', bindDeclinedCard);
  await onPhone(await signedIn(me, '/envelopes'), {}, async (phone) => {
    const send = async (Greeting, source) => {
      await phone.fill({ Total: '66', Greeting });
      await phone.choose(source);
      await phone.tap('Put the money in');
      await phone.approve(/¥66\.00/);
    };
    await send('Declined', 'Blocked');
    await phone.sees('This red envelope was not sent');
    await phone.sees('Nothing was taken from your card.');
    await phone.audit('declined-envelope');
    await phone.tap('Send another');
    await send('Funded', 'Salary');
    await phone.page.getByLabel('Link').waitFor();
    await phone.goTo('/envelopes');
    await phone.sees('Funded');
    assert.equal(await phone.main.getByText('Declined').count(), 0);
  });
});

test('Wallet envelopes: a stale view that misses the envelope or a claim is read again, and names are read on request', async () => {
  const [me, sender] = [await customer('Lin'), await merchant('Chen')];
  const { resource: rich } = await api('accounts', { currency_code: 'CNY', opening_balance: fen(3000) });
  await api('transfers', { debit_account: rich, credit_account: sender, amount: fen(3000) });
  const { resource: envelope } = await api('envelopes', { sender_account: sender, amount: fen(3000), share_count: 30, split: 'even' });
  for (let guest = 1; guest <= 12; guest++) await api(`${envelope}:claim`, { receiver_account: await merchant(`Guest ${guest}`) });
  const [sealed, stale] = [await api(envelope), /stale_ok=true/];

  await onPhone(await signedIn(me, '/sessions'), { refusals: [stale] }, async (phone) => {
    await phone.sees('This device');
    const missing = { status: 404, contentType: 'application/problem+json', json: { code: 'ORDER_NOT_FOUND', detail: 'the replica lags' } };
    await phone.page.route(stale, (route) => route.fulfill(missing), { times: 1 });
    await phone.goTo(envelope.replace('envelopes', '/envelope'));
    await phone.tap('Who sent it?');
    await phone.sees('Chen');
    await phone.tap('Open');
    await phone.sees('Added to your balance');

    await phone.page.route(stale, (route) => route.fulfill({ json: sealed }));
    await phone.page.reload();
    await phone.sees('Added to your balance');
    const calls = await phone.callsOf(async () => {
      await phone.tap('See everyone’s shares');
      await phone.sees('13 of 30 opened');
      await phone.sees('Guest 10');
      await phone.audit('envelope-shares');
    });
    assert.equal(calls.filter((call) => call.endsWith('/payee')).length, 1 + 10);
    await phone.tap('Show more');
    await phone.sees(/Guest 12\s*¥1\.00\s*You\s*¥1\.00/);
  });
});
