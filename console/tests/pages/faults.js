import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visit } from '../support/browser.js';
import { api, shell } from '../support/demo.js';

test('Faults: a rush loses nothing while groups split and merge, one leader is stopped and another is cut off', () =>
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

    await assert.rejects(api('faults:start-scaling', { groups: 5 }), /1 to 4/);
    for (const [groups, row] of [[4, user.row('Group 3')], [1, user.row('Group 0', '0-3')]]) {
      await user.act('Scale', { groups: String(groups) });
      await row.waitFor();
      do await seesProgress();
      while ((await api('faults')).scaling.is_running);
      assert.deepEqual((await api('faults')).scaling, { groups, is_running: false, error: '' });
    }

    for (const fault of ['Stop', 'Cut off']) {
      const { leader } = (await api('cluster')).shards[0];
      const node = user.panel(`Node ${leader}`);
      const cell = user.row('Group 0').locator('td').nth(leader);
      await user.act(user.button(fault, node));
      await user.sees('Down', cell);
      await user.row('Group 0', 'Leader', 'Down').filter({ hasNotText: 'No leader' }).waitFor();
      await seesProgress();
      if (fault === 'Stop') {
        await user.audit('faults');
        await user.fill('Scale', { groups: '2' });
        await user.submit();
        await user.sees(new RegExp(`Scaling failed: .*node ${leader}`));
      }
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
