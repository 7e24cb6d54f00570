// Gossip among 100 members with no coordinator. A rumour reaches all of them, and push-sum lets each estimate
// the mean load and the member count.
// `node main.mjs` prints:
//
//   after round 1, 3 members have the rumour
//   after round 2, 14 members have the rumour
//   after round 3, 45 members have the rumour
//   after round 4, 85 members have the rumour
//   after round 5, 99 members have the rumour
//   after round 6, 100 members have the rumour
//   n42 estimates a mean load of 49.50 across 100.00 members

import { Instant } from 'quorate/patterns/base';
import { PushSum, pushSumStart, RumourMonger } from 'quorate/patterns/gossip';

const members = Array.from({ length: 100 }, (_, at) => `n${at}`);

// Any uniform random source works. This one is seeded, so that the output is reproducible.
let state = 7;
const random = () => {
  state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
  return state / 2 ** 32;
};

const nodes = new Map(
  members.map((self) => {
    const options = { self, members, random, intervalMs: 100, mode: 'push-pull', k: 3 };
    return [self, new RumourMonger(options, Instant.of(0))];
  }),
);
nodes.get('n0')?.step({ kind: 'spread', rumour: { id: '1', body: 'new configuration' } }, Instant.of(0), []);
const informed = () => [...nodes.values()].filter((node) => node.knows('1')).length;
for (let round = 1; informed() < members.length && round < 30; round++) {
  const messages = [];
  const collect = (from, out) => {
    for (const effect of out)
      if (effect.kind === 'send') messages.push({ from, to: effect.to, message: effect.message });
  };
  for (const [name, node] of nodes) {
    const out = [];
    node.step({ kind: 'tick' }, Instant.of(round * 100), out);
    collect(name, out);
  }
  for (let next = messages.shift(); next !== undefined; next = messages.shift()) {
    const out = [];
    nodes.get(next.to)?.step({ kind: 'message', from: next.from, message: next.message }, Instant.of(round * 100), out);
    collect(next.to, out);
  }
  console.log(`after round ${round}, ${informed()} members have the rumour`);
}

const loads = members.map((_, at) => new PushSum(pushSumStart.mean(at)));
const counts = members.map((_, at) => new PushSum(pushSumStart.count(at === 0 ? 'root' : 'other')));
for (let round = 0; round < 30; round++)
  for (const all of [loads, counts])
    for (const one of all) all[Math.floor(random() * all.length)]?.receive(one.share());
console.log(
  `n42 estimates a mean load of ${loads[42]?.estimate?.toFixed(2)} across ${counts[42]?.estimate?.toFixed(2)} members`,
);
