import { expect, test } from 'vitest';
import { runsIn, TIERS } from './tiers.ts';

test.each([
  ['packages/patterns/src/crdt/counter.test.ts', ['unit']],
  ['packages/patterns/src/crdt/counter.prop.test.ts', ['unit']],
  ['tests/smoke/readme.test.ts', ['unit']],
  ['tests/simulation/core.sim.test.ts', ['unit', 'long']],
  ['packages/quorate/src/main.integration.test.ts', ['integration']],
  ['tests/backends/postgres/postgres.test.ts', ['integration', 'long']],
  ['tests/backends/postgres/pgbouncer.test.ts', ['integration', 'long']],
  ['packages/engines/src/features/ids/ids.test.ts', ['unit', 'long']],
  ['tests/simulation/store.sim.test.ts', ['integration', 'long']],
  ['tests/backends/etcd.test.ts', ['integration']],
  ['tests/chaos/lock-cycles.soak.test.ts', ['long']],
  ['packages/cluster/src/leaderless/disk/shares.test.ts', ['integration']],
  ['packages/patterns/src/consensus/paxos/caspaxos/simulation/model.test.ts', ['long']],
  ['tests/docs/site.long.test.ts', ['long']],
])('%s runs in %j', (path, tiers) => {
  expect(TIERS.filter((tier) => runsIn(tier, path))).toEqual(tiers);
});
