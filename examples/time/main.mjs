// Logical and hybrid clocks: ordering events, detecting concurrent writes, and commit wait.
// `node main.mjs` prints:
//
//   ann is before ben, who received her message; ben and cat are concurrent
//   two writers had read the same list, so both lists stay: milk, tea | milk, eggs
//   two forks with one event each, joined: (1,2)
//   the wall clock says 1700000000000, the hybrid clock 018bcfe568000000
//   the wall clock says 1699999999000, the hybrid clock 018bcfe568000001
//   the response was released after 11 ms

import { Instant } from 'quorate/patterns/base';
import {
  ClockBoundWait,
  DottedVersionVectorSet,
  HybridClock,
  hybridToText,
  IntervalTreeClock,
  uncertaintyAt,
  VectorClock,
} from 'quorate/patterns/time';

// Vector clocks show whether one event happened before another.
const ann = VectorClock.empty.advance('ann');
const ben = VectorClock.empty.advance('ben').merge(ann).advance('ben');
const cat = VectorClock.empty.advance('cat');
console.log(`ann is ${ann.compare(ben)} ben, who received her message; ben and cat are ${ben.compare(cat)}`);

// Dotted version vectors keep concurrent writes as siblings and discard overwritten values.
let key = DottedVersionVectorSet.write(VectorClock.empty, 'milk').update('server');
const read = key.context;
key = DottedVersionVectorSet.write(read, 'milk, eggs').update('server', key);
key = DottedVersionVectorSet.write(read, 'milk, tea').update('server', key);
console.log(`two writers had read the same list, so both lists stay: ${key.values.join(' | ')}`);

// Interval tree clocks let participants join and leave without assigned IDs.
const [first, second] = IntervalTreeClock.seed.fork();
console.log(`two forks with one event each, joined: ${first.event().join(second.event()).event()}`);

// A hybrid logical clock stays close to wall time but never goes backwards.
const clock = new HybridClock({ maxOffsetMs: 500 });
for (const wallMs of [1_700_000_000_000, 1_699_999_999_000]) {
  const at = clock.tick(wallMs);
  if (at.kind === 'timestamp') console.log(`the wall clock says ${wallMs}, the hybrid clock ${hybridToText(at)}`);
}

// Commit wait: delay a response until its timestamp is in the past on every clock with an error of at most 5 ms.
const waits = new ClockBoundWait();
const out = [];
const bound = { asOf: Instant.of(0), boundMs: 5, driftPpm: 50, voidAfter: Instant.of(60_000) };
let now = Instant.of(0);
waits.step({ kind: 'wait', id: 1, timestampMs: 1_005 }, uncertaintyAt(bound, 1_000, now), now, out);
while (waits.deadline !== undefined) {
  now = waits.deadline;
  waits.step({ kind: 'tick' }, uncertaintyAt(bound, 1_000 + now, now), now, out);
}
console.log(`the response was ${out[0]?.kind} after ${now} ms`);
