import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visit } from '../support/browser.js';
import { api } from '../support/demo.js';

test('Cluster: move a leader, and drain a node', () =>
  visit('cluster', {}, async (user) => {
    await user.sees('The books balance');
    const shard = user.row('Shard 0');
    const target = ((await api('cluster')).shards[0].leader % 3) + 1;
    const cell = shard.locator('td').nth(target - 1);
    await user.act(user.button('Move leadership', shard), { node: String(target) });
    await user.sees('Leader', cell);

    const node = user.panel(`Node ${target}`);
    await user.act(user.button('Drain', node));
    await user.sees('Leads 0 of 5', node);
    await user.sees('Follower', cell);
    await user.audit('cluster');
    await user.act(user.button('Undrain', node));
    await user.button('Drain', node).waitFor();

    const { data } = await api(`audit/records?subject=nodes/${target}`);
    assert.deepEqual(data.map(({ detail, reason }) => [detail, reason]), [['undrained', 'for anonymous'], ['drained', 'for anonymous']]);
  }));
