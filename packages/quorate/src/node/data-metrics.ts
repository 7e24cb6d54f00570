/** Numbers of the data that needs no leader, for Prometheus. */
import type { DataFigures } from '@quorate/cluster/store';
import type { Metric } from '@quorate/gateways/http';

const METRICS: Readonly<Record<keyof DataFigures, readonly [name: string, type: Metric['type'], help: string]>> = {
  members: ['members', 'gauge', 'Processes that share data, this one included, as it sees them.'],
  suspected: ['members_suspected', 'gauge', 'Of them those that have not answered and may be gone.'],
  suspicions: ['suspicions_total', 'counter', 'How often a process was suspected.'],
  deaths: ['deaths_total', 'counter', 'How often a process was taken for dead.'],
  healthScore: ['health_score', 'gauge', 'How much this process distrusts itself, from 0 to 7.'],
  connected: ['connections', 'gauge', 'Other processes that data goes to and comes from.'],
  changesSent: ['changes_sent_total', 'counter', 'Changes of keys, for each process that they were sent to.'],
  changesReceived: ['changes_received_total', 'counter', 'Changes of keys that came from other processes.'],
  comparisons: ['comparisons_total', 'counter', 'Comparisons with the data of another process.'],
  differences: ['differences_total', 'counter', 'Comparisons by which one of the two learned something.'],
  keys: ['keys', 'gauge', 'Keys that hold something.'],
  removedKeys: ['removed_keys', 'gauge', 'Keys of which only the removal is kept.'],
  bytes: ['bytes', 'gauge', 'Size of all keys with what is known of them, when they were last compared.'],
  siblings: ['siblings', 'gauge', 'Keys with several values that were set at once, when they were last compared.'],
  partitions: ['partitions', 'gauge', 'Partitions of stores with replicas that this process keeps.'],
  partitionsMoving: ['partitions_moving', 'gauge', 'Partitions, of all, that are on their way to another process.'],
  partitionsShort: ['partitions_short', 'gauge', 'Partitions, of all, with fewer copies than replicas says.'],
  partitionsLent: [
    'partitions_lent',
    'gauge',
    'Partitions of which this process has something that others are to have.',
  ],
  partitionDifferences: ['partition_differences_total', 'counter', 'Comparisons that found copies to differ.'],
  keysGiven: ['keys_given_total', 'counter', 'Keys that this process gave back to those who keep them.'],
  repairs: ['repairs_total', 'counter', 'Copies that a read has found behind, and mended.'],
  readsShared: ['reads_shared_total', 'counter', 'Reads of hot keys that were answered by that of another one.'],
  hotKeys: ['hot_keys', 'gauge', 'Keys that this process uses far more than others.'],
  hottestPerSecond: ['hottest_key_per_second', 'gauge', 'Reads and writes of the key that this process uses most.'],
};

export function dataMetrics(figures: DataFigures): Metric[] {
  return Object.entries(METRICS).map(([key, [name, type, help]]) => {
    return { name: `quorate_data_${name}`, type, help, samples: [{ value: figures[key as keyof DataFigures] }] };
  });
}
