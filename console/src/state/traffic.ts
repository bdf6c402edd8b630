// Rates and latencies, from the differences between readings of the gateway's counters.

import { get } from '../api/http';
import type { Cluster, Traffic } from '../api/resources';
import { Query } from './query.svelte';

/** Readings are a second apart. */
export const SAMPLES_MAX = 60;

export interface Sample {
  rate: number;
  /** In milliseconds. Undefined if no call ended between the readings. */
  median?: number;
  p99?: number;
  priorities: PrioritySample[];
}

/** Calls and shed requests a second, and the mean duration of those calls in milliseconds. */
export interface PrioritySample { priority: string; calls: number; mean?: number; shed: number }

/** The upper bound of the bucket that holds the quantile. */
function quantile(before: Traffic, after: Traffic, part: number): number | undefined {
  const calls = after.latency.map((bucket, index) => bucket.calls - (before.latency[index]?.calls ?? 0));
  let left = calls.reduce((total, count) => total + count, 0) * part;
  const bucket = left > 0 ? after.latency[calls.findIndex((count) => (left -= count) <= 0)] : undefined;
  return bucket && bucket.max_micros / 1000;
}

function sample(before: Traffic, after: Traffic): Sample {
  const answered = after.posted + after.rejected - before.posted - before.rejected;
  const perSecond = (count: number) => (count * 1000) / (after.uptime_ms - before.uptime_ms);
  const priorities = after.priorities.map((now, index) => {
    const then = before.priorities[index] ?? now;
    const calls = now.calls - then.calls;
    const mean = calls > 0 ? (now.total_micros - then.total_micros) / calls / 1000 : undefined;
    return { priority: now.priority, calls: perSecond(calls), mean, shed: perSecond(now.shed - then.shed) };
  });
  return { rate: perSecond(answered), median: quantile(before, after, 0.5), p99: quantile(before, after, 0.99), priorities };
}

/** The cluster's status and its latest samples, kept current while the calling component lives. */
export function watchCluster(): Query<Cluster & { samples: Sample[] }> {
  let last: Traffic | undefined;
  let samples: Sample[] = [];
  const load = async (path: string) => {
    const cluster = await get<Cluster>(path);
    const elapsed = cluster.traffic.uptime_ms - (last?.uptime_ms ?? Infinity);
    // A reading right after an action is too close to the last one. A negative time means that the gateway restarted.
    if (last && elapsed >= 500) samples = [...samples, sample(last, cluster.traffic)].slice(-SAMPLES_MAX);
    if (elapsed < 0 || elapsed >= 500) last = cluster.traffic;
    return { ...cluster, samples };
  };
  return new Query(() => 'cluster', load, 1000);
}
