/** Prometheus metrics for shared data. */
import type { DataMetrics } from '@quorate/cluster/store';
import type { Metric } from '@quorate/env';

const METRICS: Readonly<Record<keyof DataMetrics, readonly [name: string, type: Metric['type'], help: string]>> = {
  members: ['members', 'gauge', 'Processes that share data as seen by this process, including itself.'],
  suspected: ['members_suspected', 'gauge', 'Processes that are not responding and are suspected to have failed.'],
  suspicions: ['suspicions_total', 'counter', 'Times that a process was suspected to have failed.'],
  deaths: ['deaths_total', 'counter', 'Times that a process was declared dead.'],
  healthScore: ['health_score', 'gauge', 'Local health score of the failure detector, from 0 (healthy) to 7.'],
  connected: ['connections', 'gauge', 'Other processes with an open replication connection.'],
  changesSent: ['changes_sent_total', 'counter', 'Key changes sent, counted once per recipient.'],
  changesReceived: ['changes_received_total', 'counter', 'Key changes received from other processes.'],
  comparisons: ['comparisons_total', 'counter', 'Anti-entropy comparisons with another process.'],
  differences: ['differences_total', 'counter', 'Anti-entropy comparisons that found a difference.'],
  keys: ['keys', 'gauge', 'Keys that have a value.'],
  removedKeys: ['removed_keys', 'gauge', 'Deleted keys that are kept as tombstones.'],
  bytes: ['bytes', 'gauge', 'Size of all keys, values and metadata at the last comparison.'],
  siblings: ['siblings', 'gauge', 'Keys with concurrent values at the last comparison.'],
  partitions: ['partitions', 'gauge', 'Partitions that this process stores.'],
  partitionsMoving: ['partitions_moving', 'gauge', 'Partitions that are being moved, across all processes.'],
  partitionsShort: ['partitions_short', 'gauge', 'Under-replicated partitions, across all processes.'],
  partitionsLent: [
    'partitions_lent',
    'gauge',
    'Partitions for which this process holds data to hand off to their owners.',
  ],
  partitionDifferences: [
    'partition_differences_total',
    'counter',
    'Partition comparisons that found replicas to differ.',
  ],
  keysGiven: ['keys_given_total', 'counter', 'Keys that this process handed off to their owners.'],
  repairs: ['repairs_total', 'counter', 'Stale replicas fixed by read repair.'],
  readsShared: ['reads_shared_total', 'counter', 'Reads of hot keys that were coalesced with another read.'],
  hotKeys: ['hot_keys', 'gauge', 'Keys that this process accesses far more often than others.'],
  hottestPerSecond: [
    'hottest_key_per_second',
    'gauge',
    'Reads and writes per second of the most accessed key in this process.',
  ],
};

export function dataMetrics(figures: DataMetrics): Metric[] {
  return Object.entries(METRICS).map(([key, [name, type, help]]) => {
    return { name: `quorate_data_${name}`, type, help, samples: [{ value: figures[key as keyof DataMetrics] }] };
  });
}
