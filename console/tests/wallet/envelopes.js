import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP } from '../support/browser.js';
import { onPhone, signedIn } from '../support/phone.js';
import { api, balanceOf, bindDeclinedCard, customer } from '../support/secure.js';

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
