// Partitioning: consistent hashing, partition placement, key ranges and hot partition detection.
// `node main.mjs` prints:
//
//   user:7 is stored on cache-3 and cache-1, in two zones
//   a fourth cache takes 20.2 % of the keys, and no other keys move
//   libmemcached stores user:7 on 10.0.1.1
//
//   the plan for adding a fourth node:
//   6 of 24 replicas are copied, 6 are dropped
//     partition 6: c -> d
//     partition 7: c -> d
//     partition 8: c -> d
//     partition 9: c -> d
//     partition 10: c -> d
//     partition 11: c -> d
//     a  6 -> 6 (share 6.0) in east
//     b  6 -> 6 (share 6.0) in east
//     c  12 -> 6 (share 6.0) in west
//     d  0 -> 6 (share 6.0) in west
//   then the table has epoch 2
//
//   a scan from k to p contacts a and b
//   salt likes:famous: 3999 writes per second should be spread over 11 sub-keys
//   readers of likes:famous then add up 11 counters

import { Instant } from 'quorate/patterns/base';
import {
  describePlan,
  HashRing,
  HotPartitions,
  Ketama,
  KeyRanges,
  PartitionTable,
  planPlacement,
  saltedKeys,
} from 'quorate/patterns/partitioning';

// Consistent hashing: find the caches for a key, and count the keys that move when a cache is added.
const ring = HashRing.of([
  { id: 'cache-1', zone: 'east' },
  { id: 'cache-2', zone: 'east' },
  { id: 'cache-3', zone: 'west', weight: 2 },
]);
const keys = Array.from({ length: 10_000 }, (_, i) => `user:${i}`);
const grown = ring.with({ id: 'cache-4', zone: 'west' });
const moved = keys.filter((key) => ring.ownerOf(key) !== grown.ownerOf(key)).length;
console.log(`user:7 is stored on ${ring.preferenceList('user:7', 2).join(' and ')}, in two zones`);
console.log(`a fourth cache takes ${((moved / keys.length) * 100).toFixed(1)} % of the keys, and no other keys move`);

// Ketama picks the same memcached server as other libmemcached-compatible clients.
const ketama = Ketama.of([
  { host: '10.0.1.1', weight: 600 },
  { host: '10.0.1.2', weight: 300 },
]);
console.log(`libmemcached stores user:7 on ${ketama.serverOf('user:7').host}`);

// Plan the placement of partitions, and list the replicas to copy when a node is added.
const nodes = [
  { id: 'a', zone: 'east' },
  { id: 'b', zone: 'east' },
  { id: 'c', zone: 'west' },
];
const first = planPlacement({ nodes, replicas: 2, current: PartitionTable.empty(12).replicas });
const table = PartitionTable.empty(12).change(first.changes);
const plan = planPlacement({ nodes: [...nodes, { id: 'd', zone: 'west' }], replicas: 2, current: table.replicas });
console.log(`\nthe plan for adding a fourth node:\n${describePlan(plan)}`);
console.log(`then the table has epoch ${table.change(plan.changes).epoch}`);

// Key ranges: find the nodes that a scan must contact.
const ranges = KeyRanges.whole(['a']).split('m').move(3, ['b']);
console.log(
  `\na scan from k to p contacts ${ranges
    .overlapping('k', 'p')
    .map(({ replicas }) => replicas[0])
    .join(' and ')}`,
);

// Detect a hot partition and get advice on how to relieve it.
const detector = new HotPartitions({ partitions: 12, partitionOf: (key) => table.partitionOf(key) }, Instant.of(0));
for (let ms = 0; ms < 30_000; ms += 10) {
  for (const key of keys.slice(0, 5)) detector.record('read', key, Instant.of(ms));
  detector.record('write', 'likes:famous', Instant.of(ms), 40);
}
for (const advice of detector.advise(Instant.of(30_000))) {
  if (advice.kind !== 'salt') continue;
  console.log(
    `${advice.kind} ${advice.key}: ${Math.round(advice.perSecond)} writes per second should be spread over ${advice.ways} sub-keys`,
  );
  console.log(`readers of likes:famous then add up ${saltedKeys(advice.key, advice.ways).length} counters`);
}
