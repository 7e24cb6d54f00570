/**
 * One client sets and deletes a few keys through random nodes, while nodes are partitioned, restart and join. Each read
 * must return the client's last write.
 */
import { expect } from 'vitest';
import { CoreError } from '../../../protocol/errors.ts';
import type { DataNode } from '../../data-node.ts';
import { Session } from '../../sessions/session.ts';
import { SimApps } from '../../testing/apps.fixture.ts';

const ROUNDS = 10;
const CALLS = 25;
const KEYS = 6;
const names = (node: DataNode) => node.store<'register', number>('names', { replicas: 3 });

export async function setAndDeleted(seed: bigint): Promise<void> {
  const apps = new SimApps('abcd', seed, { onDisk: true });
  const { world } = apps;
  const random = world.stream('user');
  const open = (name: string): Promise<void> => apps.within(name, async (node) => void names(node));
  await apps.untilAllMet();
  for (const name of apps.names) await open(name);
  const model = new Map(Array.from({ length: KEYS }, (_, i) => [`key ${i}`, [] as number[]]));
  const session = new Session();
  let [count, reads] = [0, 0];

  const call = async (by: string): Promise<void> => {
    const key = random.pick([...model.keys()]);
    const how = random.chance(0.2) ? { session } : {};
    const what = random.pick(['set', 'delete', 'get', 'get']);
    const value = ++count;
    try {
      if (what === 'set') await apps.within(by, (node) => names(node).set(key, value, how));
      if (what === 'delete') await apps.within(by, (node) => names(node).delete(key, how));
      if (what !== 'get') return void model.set(key, what === 'set' ? [value] : []);
      const found = await apps.within(by, (node) => names(node).getAll(key, how));
      expect(found, `${key} at ${by}, call ${count} of seed ${seed}`).toEqual(model.get(key));
      reads += 1;
    } catch (error) {
      if (!(error instanceof CoreError)) throw error;
      // The write can still take effect at any time, so continue with another key.
      if (error.outcome === 'unknown' && model.delete(key)) model.set(`key ${KEYS + count}`, []);
    }
  };

  for (let round = 0; round < ROUNDS; round++) {
    const away = random.pick(apps.names);
    const others = apps.names.filter((name) => name !== away);
    const cut = world.net.partition([away], others);
    for (let left = CALLS; left > 0; left--) {
      await call(random.pick(others));
      // Computing the digests drops deleted keys.
      if (random.chance(0.3)) void apps.node(random.pick(others)).ring.held;
    }
    if (random.chance(0.5)) await world.run({ forMs: 4000 });
    cut[Symbol.dispose]();
    if (random.chance(0.2)) {
      apps.running.delete(away);
      world.node(away).kill();
      world.node(away).start();
      await world.run({ until: () => apps.running.has(away), forMs: 20_000 });
      await open(away);
    }
    if (round % 4 === 3) await apps.add(`new${round}`).then(() => open(`new${round}`));
    for (let left = CALLS; left > 0; left--) await call(random.chance(0.5) ? away : random.pick(apps.names));
  }

  expect(reads).toBeGreaterThan((ROUNDS * CALLS) / 4);
  await world.run({ forMs: 30_000 });
  await apps.within('a', async (node) => names(node).deleteMany(await names(node).keys()));
  await world.run({ forMs: 30_000 });
  expect(
    apps.names.map((name) => entriesAt(apps, name)),
    `remaining entries with seed ${seed}`,
  ).toEqual(apps.names.map(() => 0));
}

/** The number of keys for which a node has an entry, with or without a value. */
export const entriesAt = (apps: SimApps, name: string): number =>
  apps
    .node(name)
    .ring.records.flatMap(({ namespaces }) => [...namespaces])
    .reduce((sum, namespace) => sum + (namespace.name === 'names' ? namespace.size : 0), 0);
