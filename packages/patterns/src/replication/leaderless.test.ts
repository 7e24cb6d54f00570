import { describe, expect, test } from 'vitest';
import { Instant, randomBelow, randomSample } from '../base/index.ts';
import { sloppyQuorum } from '../quorum/index.ts';
import { seeded } from '../testing/random.fixture.ts';
import { DottedVersionVectorSet, VectorClock } from '../time/index.ts';
import {
  dottedVersions,
  HintedHandoff,
  type HintedHandoffEffect,
  type HintedHandoffInput,
  ReadRepair,
  type ReadRepairEffect,
  type ReadRepairInput,
} from './index.ts';

type State = DottedVersionVectorSet<string>;
const none = DottedVersionVectorSet.of<string>([]);

/**
 * Five nodes store one key: three home nodes and two fallbacks. Nodes fail and recover, and a fallback may lose its
 * disk.
 */
class Store {
  readonly names = ['a', 'b', 'c', 'd', 'e'];
  readonly held = new Map<string, State>();
  readonly up = new Set(this.names);
  readonly handoffs = new Map<string, HintedHandoff>();
  readonly hints = new Map<string, State>();
  /** The home nodes for which a gap was reported. */
  readonly gaps = new Set<string>();
  /** The home nodes that had no fallback for some write. */
  readonly missing = new Set<string>();
  acknowledged: { readonly version: VectorClock; readonly value: string }[] = [];
  now = 0;
  #nextId = 1;
  readonly #limits: { readonly countMax: number; readonly ttlMs: number };

  constructor(limits: { readonly countMax: number; readonly ttlMs: number }) {
    this.#limits = limits;
    for (const name of this.names) this.#found(name);
  }

  /** A sloppy quorum of two of three, coordinated by the first node that is up. */
  write(value: string): void {
    const { targets, missing } = sloppyQuorum(this.names, 3, (name) => this.up.has(name));
    const coordinator = targets[0]?.node;
    if (coordinator === undefined) return;
    const before = this.held.get(coordinator) ?? none;
    const written = DottedVersionVectorSet.write(before.context, value).update(coordinator, before);
    this.held.set(coordinator, written);
    for (const name of missing) this.missing.add(name);
    let copies = 0;
    for (const { node, standsInFor } of targets)
      if (standsInFor === undefined) {
        this.#merge(node, written);
        copies += 1;
      } else if (this.#keep(node, standsInFor, written)) copies += 1;
    if (copies >= 2) this.acknowledged.push({ version: written.context, value });
  }

  step(name: string, input: HintedHandoffInput): void {
    const out: HintedHandoffEffect[] = [];
    this.handoffs.get(name)!.step(input, Instant.of(this.now), out);
    for (const effect of out) {
      if (effect.kind === 'gap') this.gaps.add(effect.target);
      if (effect.kind !== 'deliver') continue;
      const isUp = this.up.has(effect.target);
      if (isUp) this.#merge(effect.target, this.hints.get(`${name} ${effect.id}`)!);
      this.step(name, { kind: isUp ? 'delivered' : 'failed', id: effect.id });
    }
  }

  see(name: string, isUp: boolean): void {
    if (isUp) this.up.add(name);
    else this.up.delete(name);
    for (const other of this.names) this.step(other, { kind: isUp ? 'up' : 'down', target: name });
  }

  /** Destroys a node's disk. Its hints are lost without any report. */
  destroyDisk(name: string): void {
    this.held.delete(name);
    this.#found(name);
  }

  settle(): void {
    for (const name of this.names) this.see(name, true);
    for (let round = 0; round < 300; round++) {
      this.now += 50;
      for (const name of this.names) this.step(name, { kind: 'tick' });
    }
  }

  /** Reads from two of the three home nodes, without failures. */
  read(order: readonly string[]): State | undefined {
    const read = new ReadRepair<string, State>({
      nodes: order,
      read: 2,
      versions: dottedVersions(),
      repair: 'blocking',
      timeoutMs: 1000,
    });
    const queue: ReadRepairEffect<string, State>[] = [];
    const feed = (input: ReadRepairInput<string, State>): void => read.step(input, Instant.of(0), queue);
    feed({ kind: 'start' });
    for (let effect = queue.shift(); effect !== undefined; effect = queue.shift()) {
      if (effect.kind === 'done') return effect.state;
      if (effect.kind === 'read') feed({ kind: 'state', from: effect.to, state: this.held.get(effect.to) });
      if (effect.kind !== 'repair') continue;
      this.#merge(effect.to, effect.state);
      feed({ kind: 'repaired', from: effect.to });
    }
    return undefined;
  }

  /** Home nodes that lack an acknowledged write. */
  lacking(): string[] {
    const lacks = (name: string): boolean =>
      this.acknowledged.some(({ version }) => !(this.held.get(name)?.context ?? VectorClock.empty).descends(version));
    return this.names.slice(0, 3).filter(lacks);
  }

  #found(name: string): void {
    const { countMax, ttlMs } = this.#limits;
    const room = { countMax, sizeBytesMax: 1e6, targetCountMax: countMax, targetSizeBytesMax: 1e6 };
    const times = { ttlMs, tombstoneGraceMs: ttlMs * 2, windowMs: ttlMs, answerMs: 50, backoffMs: 20 };
    this.handoffs.set(name, new HintedHandoff({ ...room, ...times }));
    for (const other of this.up) this.step(name, { kind: 'up', target: other });
  }

  #keep(node: string, target: string, state: State): boolean {
    const id = this.#nextId++;
    this.hints.set(`${node} ${id}`, state);
    const before = this.handoffs.get(node)!.count;
    this.step(node, { kind: 'store', id, target, sizeBytes: 100 });
    return this.handoffs.get(node)!.count > before;
  }

  #merge(node: string, state: State): void {
    this.held.set(node, (this.held.get(node) ?? none).merge(state));
  }
}

function live(
  seed: number,
  limits: { readonly countMax: number; readonly ttlMs: number },
  destroysDisks: boolean,
): Store {
  const random = seeded(seed);
  const store = new Store(limits);
  for (let turn = 0; turn < 80; turn++) {
    store.now += randomBelow(random, 200);
    const name = store.names[randomBelow(random, 5)]!;
    const fate = randomBelow(random, 10);
    if (fate < 6) store.write(`v${turn}`);
    else if (fate < 8) store.see(name, !store.up.has(name));
    else for (const one of store.names) store.step(one, { kind: 'tick' });
    // Destroy only fallbacks. An acknowledged write is also on a home node, unless two are down.
    if (destroysDisks && randomBelow(random, 30) === 0) store.destroyDisk(['d', 'e'][randomBelow(random, 2)]!);
  }
  store.settle();
  return store;
}

const untold = (store: Store): number =>
  store.lacking().filter((name) => !store.missing.has(name) && !store.gaps.has(name)).length;

describe('a leaderless store', () => {
  test('every node that lacks an acknowledged write after recovery was reported', () => {
    let acknowledged = 0;
    let told = 0;
    for (let seed = 1; seed <= 60; seed++) {
      const store = live(seed, { countMax: 5, ttlMs: 2000 }, false);
      for (const name of store.lacking()) expect([...store.gaps, ...store.missing]).toContain(name);
      acknowledged += store.acknowledged.length;
      told += store.gaps.size;
    }
    expect(acknowledged).toBeGreaterThan(1000);
    expect(told).toBeGreaterThan(20);
  });
  test('with room for all hints, a node that had a fallback misses nothing', () => {
    for (let seed = 1; seed <= 30; seed++) {
      const store = live(seed, { countMax: 1000, ttlMs: 1e6 }, false);
      expect([store.lacking().filter((name) => !store.missing.has(name)), [...store.gaps]]).toEqual([[], []]);
      for (const handoff of store.handoffs.values()) expect(handoff.count).toBe(0);
    }
  });
  test('a destroyed disk loses its hints silently, so hints are no guarantee', () => {
    let lacking = 0;
    for (let seed = 1; seed <= 60; seed++) lacking += untold(live(seed, { countMax: 1000, ttlMs: 1e6 }, true));
    expect(lacking).toBeGreaterThan(0);
  });
  test('a read of two of three then finds the data, and repairs the nodes that it queried', () => {
    for (let seed = 1; seed <= 30; seed++) {
      const random = seeded(seed);
      const store = live(seed, { countMax: 3, ttlMs: 500 }, false);
      const order = randomSample(random, ['a', 'b', 'c'], 3);
      const before = order.slice(0, 2).map((name) => store.held.get(name)?.context ?? VectorClock.empty);
      const found = store.read(order)?.context ?? VectorClock.empty;
      expect(before.every((context) => found.descends(context))).toBe(true);
      for (const name of order.slice(0, 2)) expect(store.held.get(name)?.context ?? VectorClock.empty).toEqual(found);
    }
  });
});

describe('a hint and a tombstone', () => {
  /**
   * A value is hinted for a node and then deleted everywhere. The tombstone is collected before the hint's holder
   * returns. Returns the value that the node ends up with.
   */
  function scenario(ttlMs: number, saidGraceMs: number, graceMs: number): string | undefined {
    const times = { ttlMs, tombstoneGraceMs: saidGraceMs, windowMs: ttlMs, answerMs: 50, backoffMs: 20 };
    const handoff = new HintedHandoff({
      countMax: 9,
      sizeBytesMax: 999,
      targetCountMax: 9,
      targetSizeBytesMax: 999,
      ...times,
    });
    const out: HintedHandoffEffect[] = [];
    handoff.step({ kind: 'store', id: 1, target: 'x', sizeBytes: 1 }, Instant.of(0), out);
    // The deletion reaches x directly at time 10, and its tombstone is collected at 10 + grace.
    let shown: string | undefined;
    handoff.step({ kind: 'up', target: 'x' }, Instant.of(10 + graceMs), out);
    for (const effect of out) if (effect.kind === 'deliver') shown = 'deleted long ago';
    return shown;
  }
  test('a deleted value is not resurrected, because the hint expires before the tombstone', () => {
    expect(scenario(1000, 5000, 5000)).toBeUndefined();
  });
  test('it is resurrected if hints outlive tombstones, which only a wrong tombstoneGraceMs allows', () => {
    expect(() => scenario(8000, 5000, 5000)).toThrow(/resurrect deleted data/);
    expect(scenario(8000, 9000, 5000)).toBe('deleted long ago');
  });
});
