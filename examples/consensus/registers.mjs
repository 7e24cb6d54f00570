// Leaderless registers: two proposers update values stored on three acceptors, one of which becomes unreachable.
// One value is then deleted and its tombstone collected.
// `node registers.mjs` prints:
//
//   A sets the seed once: 4711 (… messages)
//   B proposes another seed and gets: 4711 (… messages)
//   A increments in two round trips: 1 (… messages)
//   A increments again in one round trip: 2 (… messages)
//   B increments with one acceptor unreachable: 3 (… messages)
//   A reads: 3 (… messages)
//   both increment five times concurrently: 13 (… messages)
//   deleted; the acceptors still store seed, visits
//   erased visits; the acceptors now store seed

import { Instant } from 'quorate/patterns/base';
import {
  majorityConfiguration,
  NodeId,
  newRegisterProposer,
  RegisterAdministrator,
  RegisterServer,
  Registers,
} from 'quorate/patterns/consensus/paxos';

const acceptors = [11, 12, 13].map(NodeId.of);
const proposers = [1, 2].map(NodeId.of);
const operator = NodeId.of(50);

// A simulated network with 1 ms of latency, in which one acceptor can be unreachable. Disk writes complete immediately.
const receivers = new Map();
let unreachable;
let messages = 0;
const sender = (from) => (to, message) => {
  messages += 1;
  if (to !== unreachable && from !== unreachable) setTimeout(() => receivers.get(to)?.(from, message), 1);
};
const time = {
  clock: { monotonic: () => Instant.of(performance.now()) },
  timers: {
    at: (when, run) => {
      const timer = setTimeout(run, when - performance.now());
      return { [Symbol.dispose]: () => clearTimeout(timer) };
    },
  },
};

const servers = acceptors.map((id) => {
  const failed = (reason) => void console.log(`acceptor ${id}: ${reason}`);
  const server = new RegisterServer({ write: async () => {}, send: sender(id), failed });
  receivers.set(id, (from, message) => server.receive(from, message));
  return server;
});
const [a, b] = proposers.map((self) => {
  const record = newRegisterProposer(majorityConfiguration(1, acceptors));
  const registers = new Registers({
    self,
    record,
    save: async () => {},
    send: sender(self),
    time,
    random: Math.random,
  });
  receivers.set(self, (from, message) => registers.receive(from, message));
  return registers;
});
const administrator = new RegisterAdministrator({ proposers, time, send: sender(operator) });
receivers.set(operator, (from, message) => administrator.receive(from, message));

const counted = async (what, call) => {
  messages = 0;
  const result = await call();
  console.log(`${what}: ${result ?? 'nothing'} (${messages} messages)`);
};
const increment = (visits) => (visits ?? 0) + 1;

await counted('A sets the seed once', () => a.decideOnce('seed', 4711));
await counted('B proposes another seed and gets', () => b.decideOnce('seed', 1234));

await counted('A increments in two round trips', () => a.change('visits', increment));
await counted('A increments again in one round trip', () => a.change('visits', increment));
unreachable = acceptors[2];
await counted('B increments with one acceptor unreachable', () => b.change('visits', increment));
await counted('A reads', () => a.read('visits'));
unreachable = undefined;

const both = Array.from({ length: 10 }, (_, at) => (at % 2 === 0 ? a : b).change('visits', increment));
await counted('both increment five times concurrently', async () =>
  Math.max(...(await Promise.all(both)).map((visits) => visits ?? 0)),
);

const tombstone = await a.delete('visits');
console.log(`deleted; the acceptors still store ${[...servers[0].keys()].join(', ')}`);
const { erased } = await administrator.collect([tombstone], acceptors, (key) => a.rewrite(key, 'everywhere'));
console.log(`erased ${erased.join()}; the acceptors now store ${[...servers[0].keys()].join(', ')}`);
