import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visit } from '../support/browser.js';
import { api } from '../support/demo.js';

test('Cluster: move a leader, and drain a node', () =>
  visit('cluster', {}, async (user) => {
    await user.sees('The books balance');
    const group = user.row('Group 0', '0-1');
    await user.row('Group 2', '2-3', 'Leader', 'Follower').waitFor();
    assert.deepEqual((await api('cluster')).shards.map((shard) => shard.group), [0, 0, 2, 2, 4]);
    const target = ((await api('cluster')).shards[0].leader % 3) + 1;
    const cell = group.locator('td').nth(target);
    await user.act(user.button('Move leadership', group), { node: String(target) });
    await user.sees('Leader', cell);

    const node = user.panel(`Node ${target}`);
    await user.act(user.button('Drain', node));
    await user.sees('Leads 0 of 3', node);
    await user.sees('Follower', cell);
    await user.audit('cluster');
    await user.act(user.button('Undrain', node));
    await user.button('Drain', node).waitFor();

    const { data } = await api(`audit/records?subject=nodes/${target}`);
    assert.deepEqual(data.map(({ detail, reason }) => [detail, reason]), [['undrained', 'for anonymous'], ['drained', 'for anonymous']]);
  }));
