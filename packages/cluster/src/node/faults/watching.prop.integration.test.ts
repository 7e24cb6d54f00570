/**
 * A watch delivers every acknowledged change that was requested after `watch()`, once and in order. It delivers none
 * that was acknowledged before. Both hold across reconnects and leader changes.
 */
import type { Env } from '@quorate/env';
import { expect, test } from 'vitest';
import { type Client, toText, type Watcher } from '../../client/index.ts';
import { type App, SimCluster } from '../cluster.fixture.ts';

interface Watched {
  readonly watcher: Watcher;
  /** The changes acknowledged to any client when the watch was requested. */
  readonly before: ReadonlySet<string>;
  /** The acknowledged changes that the same client has made since. */
  readonly owed: Set<string>;
  readonly by: Client;
  readonly seen: string[];
  readonly revisions: number[];
}

type Random = ReturnType<Env['random']['stream']>;

async function read({ watcher, revisions, seen }: Watched): Promise<void> {
  try {
    for await (const { events, revision } of watcher) {
      revisions.push(revision);
      for (const { kv } of events) seen.push(toText(kv.value));
    }
  } catch {
    // Anything not delivered by then counts as missed.
  }
}

function disturb({ cluster }: App, random: Random, undo: (() => void)[]): void {
  const { world, names } = cluster;
  const name = names[random.below(names.length)]!;
  const forMs = 20 + random.below(1500);
  const later = (heal: Disposable): void => {
    undo.push(() => heal[Symbol.dispose]());
  };
  switch (random.below(5)) {
    case 0:
      return world.net.resetConnections('app', name);
    case 1:
      return later(world.net.partition(['app'], [name]));
    case 2:
      return later(world.net.partition([name], cluster.others(name)));
    case 3:
      return void (world.node(name).isRunning && world.node(name).pause(forMs));
    default:
      for (const heal of undo.splice(0)) heal();
  }
}

async function watchThrough(app: App, steps: number): Promise<readonly string[]> {
  const random = app.env.random.stream('watching');
  const clients = [await app.connect({ timeoutMs: 8000 }), await app.connect({ timeoutMs: 8000 })];
  const acknowledged = new Set<string>();
  const watched: Watched[] = [];
  const writes: Promise<void>[] = [];
  const undo: (() => void)[] = [];
  const watch = (by: Client): void => {
    const entry = { watcher: by.watch('a'), before: new Set(acknowledged), owed: new Set<string>(), by };
    const all: Watched = { ...entry, seen: [], revisions: [] };
    watched.push(all);
    void read(all);
  };
  const write = async (by: Client, value: string): Promise<void> => {
    const owing = watched.filter((entry) => entry.by === by);
    await by.put('a', value);
    acknowledged.add(value);
    for (const { owed } of owing) owed.add(value);
  };
  for (let i = 0; i < steps; i++) {
    const by = clients[random.below(2)]!;
    if (random.below(6) === 0) disturb(app, random, undo);
    if (random.below(3) === 0) watch(by);
    const one = write(by, String(i)).catch(() => {});
    writes.push(one);
    if (random.below(2) === 0) await one;
    else await app.sleep(random.below(30));
  }
  for (const heal of undo) heal();
  await Promise.all(writes);
  await app.sleep(5000);
  await Promise.all(clients.map((by) => write(by, `last of ${clients.indexOf(by)}`)));
  await app.sleep(2000);
  const objections = watched.flatMap(({ before, owed, seen, revisions }, i) => [
    ...[...owed].filter((value) => !seen.includes(value)).map((value) => `watch ${i} has missed ${value}`),
    ...seen.filter((value) => before.has(value)).map((value) => `watch ${i} has seen ${value} from before`),
    ...seen.filter((value, at) => seen.indexOf(value) !== at).map((value) => `watch ${i} has seen ${value} twice`),
    ...revisions
      .filter((revision, at) => revision <= (revisions[at - 1] ?? 0))
      .map((r) => `watch ${i} went back to ${r}`),
  ]);
  for (const by of clients) await by.close().catch(() => {});
  return objections;
}

const FIRST = Number(process.env['SEED'] ?? 1);
const SEEDS = Number(process.env['SEEDS'] ?? 12);

test.each(Array.from({ length: SEEDS }, (_, i) => BigInt(FIRST + i)))(
  'seed %s: a watch delivers every later change exactly once',
  async (seed) => {
    const cluster = new SimCluster({ seed });
    await cluster.untilLeader();
    expect(await cluster.run((app) => watchThrough(app, 120), 600_000)).toEqual([]);
  },
);
