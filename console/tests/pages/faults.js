import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visit } from '../support/browser.js';
import { api, shell } from '../support/demo.js';

test('Faults: a rush loses nothing while one leader is stopped and another is cut off', () =>
  visit('faults', {}, async (user) => {
    const { page } = user;
    const acknowledged = page.locator('dt:text("Acknowledged") + dd');
    /** The count grows by whole rounds, and a round needs every shard. The second one began after this call. */
    const seesProgress = async () => {
      for (let rounds = 0; rounds < 2; rounds++) {
        const before = await acknowledged.innerText();
        await acknowledged.filter({ hasNotText: new RegExp(`^${before}$`) }).waitFor();
      }
    };
    await user.act('Start the rush', { rate: '200', seconds: '600' });
    await seesProgress();

    for (const fault of ['Stop', 'Cut off']) {
      const { leader } = (await api('cluster')).shards[0];
      const node = user.panel(`Node ${leader}`);
      const cell = user.row('Shard 0').locator('td').nth(leader - 1);
      await user.act(user.button(fault, node));
      await user.sees('Down', cell);
      await user.row('Shard 0', 'Leader', 'Down').filter({ hasNotText: 'No leader' }).waitFor();
      await seesProgress();
      if (fault === 'Stop') await user.audit('faults');
      await user.act(user.button('Restore', node));
      await cell.filter({ hasText: /Leader|Follower\s*· lag \d\b/ }).waitFor();
    }

    await user.act('End the rush');
    await user.button('Start the rush').waitFor();
    assert.equal(await user.panel('Invariants').getByText('Holds').filter({ hasText: '✓' }).count(), 3);
    const { rush } = await api('faults');
    assert.deepEqual([rush.rejected, rush.pending, rush.error], [0, 0, '']);
    await shell('paycore audit');
  }));
