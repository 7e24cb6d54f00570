// Cell-based architecture: assigning tenants to cells, migrating a tenant under load, and shuffle sharding.
// `node main.mjs` prints:
//
//   a third cell gets 5 buckets: #6 #7 #13 #14 #15
//
//   a write for acme: east accept
//   north: receive   a write: east accept
//   east: fence      a write: east ask, north try-later
//   north: catch-up  a write: east ask, north try-later
//   north: activate  a write: east ask, north accept
//   east: forward    a write: east moved, north accept
//   acme is in north since epoch 2
//
//   acme uses worker-3 worker-7 worker-11; globex uses worker-0 worker-7 worker-8
//   a customer that overloads its shard takes down 1.56 % of the others, 16 of 1,000
//   with an overlap of at most one worker, there are shards for 14 customers

import { Instant } from 'quorate/patterns/base';
import {
  AssignedShards,
  blastRadius,
  CellGate,
  CellRouter,
  CellTable,
  keyUnit,
  Migration,
  planBuckets,
  ShuffleShards,
} from 'quorate/patterns/cells';

// Two cells share 16 buckets. Plan which buckets a third cell should receive.
const table = CellTable.of(Array.from({ length: 16 }, (_, bucket) => (bucket < 8 ? 'east' : 'west')));
const plan = planBuckets(table, [{ id: 'east' }, { id: 'west' }, { id: 'north', bucketsMax: 6 }]);
if (plan.kind === 'moves')
  console.log(`a third cell gets ${plan.moves.length} buckets: ${plan.moves.map(({ unit }) => unit).join(' ')}`);

// Move the tenant acme to its own cell while a client keeps writing.
const gates = new Map(['east', 'west', 'north'].map((cell) => [cell, CellGate.first(cell, table)]));
let migration = new Migration({ redirectMs: 60_000 }, Instant.of(0), { table: table.data, lastMove: 0, moves: [] });
const inFlight = [];
const step = (input, now = 0) => {
  migration.step(input, Instant.of(now), inFlight);
};
const stepGate = (cell, input) => {
  const out = [];
  gates.get(cell)?.step(input, out);
  for (const effect of out) {
    if (effect.kind === 'copy') stepGate(cell, { ...effect, kind: 'received' });
    if (effect.kind === 'catch-up') stepGate(cell, { ...effect, kind: 'caught-up' });
    if (effect.kind === 'confirm') step({ kind: 'confirmed', cell, confirmation: effect.confirmation });
  }
};
/** Executes the next migration command and returns its description. */
const next = () => {
  const effect = inFlight.shift();
  if (effect?.kind === 'command') {
    stepGate(effect.cell, effect.command);
    return `${effect.cell}: ${effect.command.kind}`;
  }
  return effect === undefined ? undefined : next();
};
const router = new CellRouter(table);
const write = () => {
  const hops = [];
  for (let route = router.route('acme'); route.kind === 'send';) {
    const answer = gates.get(route.cell)?.admit(route.request) ?? { kind: 'not-here' };
    hops.push(`${route.cell} ${answer.kind}`);
    const follows = router.next(route, answer);
    if (answer.kind === 'accept') stepGate(route.cell, { kind: 'finished', unit: answer.unit, key: 'acme' });
    if (follows.kind === 'refresh') router.install(migration.table);
    if (follows.kind === 'refresh') route = router.route('acme', follows);
    else if (follows.kind === 'send') route = follows;
    else break;
  }
  return hops.join(', ');
};
console.log(`\na write for acme: ${write()}`);
step({ kind: 'move', unit: keyUnit('acme'), to: 'north' });
for (let command = next(); command !== undefined; command = next()) {
  console.log(`${command.padEnd(16)} a write: ${write()}`);
  // Simulate a crash of the migration coordinator after every step: it resumes from its snapshot.
  migration = new Migration({ redirectMs: 60_000 }, Instant.of(0), migration.snapshot);
}
console.log(`acme is in ${migration.table.homeOf('acme').cell} since epoch ${migration.table.homeOf('acme').since}`);

// Shuffle sharding limits how many other customers one overloading customer can take down.
const workers = Array.from({ length: 12 }, (_, i) => ({ id: `worker-${i}`, zone: `zone-${i % 3}` }));
const shards = ShuffleShards.of(workers, { perZone: 1 });
console.log(`\nacme uses ${shards.handOf('acme').join(' ')}; globex uses ${shards.handOf('globex').join(' ')}`);
const { share, customers } = blastRadius(shards.deck, 1_000);
console.log(
  `a customer that overloads its shard takes down ${(share * 100).toFixed(2)} % of the others, ${customers.toFixed(0)} of 1,000`,
);
const assigned = new AssignedShards(workers, { perZone: 1, overlapMax: 1 });
let assignedCount = 0;
while (assigned.assign(`customer-${assignedCount}`).kind === 'assigned') assignedCount += 1;
console.log(`with an overlap of at most one worker, there are shards for ${assignedCount} customers`);
