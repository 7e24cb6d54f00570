// Quorum arithmetic: guarantees, staleness and availability for different read and write quorums.
// `node main.mjs` prints:
//
//   N = 3, R = 2, W = 2:
//     A read sees the latest acknowledged write: R + W = 4 is more than N = 3. …
//     Two concurrent writes always meet at some copy, which can tell that they conflict.
//     Reads go on with 1 copy down, writes with 1 copy down.
//     An acknowledged write survives the loss of any 1 copy.
//     A read waits for the 2nd fastest of 3 copies, a write for the 2nd fastest; each value is stored 3 times.
//   N = 3, R = 1, W = 1:
//     A read can miss acknowledged writes: R + W = 2 is not more than N = 3. Expect stale reads until all copies have caught up.
//     Two concurrent writes can both be acknowledged without meeting: 2 W = 2 is not more than N = 3. Keep siblings or use CRDTs.
//     Reads go on with 2 copies down, writes with 2 copies down.
//     An acknowledged write can be lost with a single copy: only one is known to have it.
//     A read waits for the 1st fastest of 3 copies, a write for the 1st fastest; each value is stored 3 times.
//
//   with R = W = 1 of 3, 70 % of reads return one of the three latest versions
//   if writes take 10 ms, 99 % of reads see one that was acknowledged 42 ms ago
//   majority of 9: reads are available 99.997 % of the time, writes 99.997 %; any 4 may fail before writes stop
//   grid of 9: reads are available 99.963 % of the time, writes 99.673 %; any 2 may fail before writes stop
//   flexible of 9: reads are available 99.164 % of the time, writes 100.000 %; any 6 may fail before writes stop
//
//   R = W = 2 of 4 is unsafe: c and d can be read while a and b were written
//   a, c, d with a hint for b

import {
  availability,
  checkIntersection,
  describeReadWrite,
  FlexibleQuorum,
  failuresTolerated,
  GridQuorum,
  kFreshness,
  ReadWriteQuorum,
  readWriteFacts,
  simulateStaleness,
  sloppyQuorum,
} from 'quorate/patterns/quorum';

// Describe the guarantees of N replicas with read quorum R and write quorum W.
for (const [copies, read, write] of [
  [3, 2, 2],
  [3, 1, 1],
]) {
  console.log(`N = ${copies}, R = ${read}, W = ${write}:`);
  for (const sentence of describeReadWrite(readWriteFacts(copies, read, write))) console.log(`  ${sentence}`);
}

// Estimate how stale reads are when the quorums do not overlap.
console.log(
  `\nwith R = W = 1 of 3, ${(kFreshness(3, 1, 1, 3) * 100).toFixed(0)} % of reads return one of the three latest versions`,
);
let state = 1;
const random = () => {
  state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
  return (state + 0.5) / 2 ** 32;
};
const delay = (meanMs) => () => -meanMs * Math.log(random());
const delays = { write: delay(10), acknowledge: delay(1), read: delay(1), respond: delay(1) };
const staleness = simulateStaleness({ copies: 3, read: 1, write: 1, delays, rounds: 20_000 });
console.log(
  `if writes take 10 ms, 99 % of reads see one that was acknowledged ${staleness.visibilityMs(0.99).toFixed(0)} ms ago`,
);

// Compare the availability of quorum systems when each member is up 95% of the time.
const members = Array.from({ length: 9 }, (_, i) => `n${i + 1}`);
for (const [name, system] of [
  ['majority', new ReadWriteQuorum(members, 5, 5)],
  ['grid', new GridQuorum(members)],
  ['flexible', new FlexibleQuorum({ members, prepare: 7, accept: 3 })],
]) {
  const up = (kind) => (availability(system, kind, 0.95) * 100).toFixed(3);
  console.log(
    `${name} of 9: reads are available ${up('read')} % of the time, writes ${up('write')} %; any ${failuresTolerated(system, 'write')} may fail before writes stop`,
  );
}

// Check whether a configuration's read and write quorums always intersect.
const { counterexample } = checkIntersection(new ReadWriteQuorum(['a', 'b', 'c', 'd'], 2, 2));
console.log(
  `\nR = W = 2 of 4 is unsafe: ${counterexample?.[0].join(' and ')} can be read while ${counterexample?.[1].join(' and ')} were written`,
);

// Sloppy quorum: b is down, so another node accepts its writes as hints.
const { targets } = sloppyQuorum(['a', 'b', 'c', 'd', 'e'], 3, (node) => node !== 'b');
console.log(
  targets
    .map(({ node, standsInFor }) => (standsInFor === undefined ? node : `${node} with a hint for ${standsInFor}`))
    .join(', '),
);
