import type { Shard } from '../api/resources';

/** A Raft group: the status of its first shard, and the number of its last. */
export interface Group extends Shard { last: number }

/** Joins the neighbouring shards that share a group. A shard that no node reports stands alone. */
export function groupsOf(shards: Shard[]) {
  const groups: Group[] = [];
  for (const shard of shards) {
    const previous = groups.at(-1);
    if (previous && shard.group !== undefined && shard.group === previous.group) previous.last = shard.shard;
    else groups.push({ ...shard, last: shard.shard });
  }
  return groups;
}
