import { describe, expect, test } from 'vitest';
import { randomBelow } from '../base/index.ts';
import { seeded } from '../testing/random.fixture.ts';
import { SortedArrayMap, type Version, VersionedStore } from '../transactions/index.ts';
import { StateWatch, type WatchNotice, type WatchRange } from './index.ts';

interface Change extends Version<string, Change> {
  readonly revision: number;
}

const ALL: WatchRange = { low: '', high: undefined, single: false };

class World {
  readonly store = new VersionedStore<string, Change>(new SortedArrayMap());
  readonly watch = new StateWatch<Change>(this.store, { keyOf: ({ cell }) => cell.key, noticeEventsMax: 2 });
  readonly written: string[] = [];

  put(key: string): void {
    const cell = this.store.cellFor(key);
    this.store.write({ cell, revision: this.store.revision + 1, deleted: false, previous: cell.newest });
    this.store.commit();
    this.written.push(`${this.store.revision}${key}`);
  }

  forget(): void {
    this.store.compact(this.store.revision);
    while (this.store.prune(100));
  }

  listen(range: WatchRange = ALL): WatchNotice<Change>[] {
    const heard: WatchNotice<Change>[] = [];
    this.watch.watch(range, 0, (notice) => heard.push(notice));
    return heard;
  }
}

describe('a watch of a store that is compacted before all watchers were notified', () => {
  test('cancels the watchers that missed changes, and keeps working for later ones', () => {
    const world = new World();
    const first = world.listen();
    world.watch.flush();
    for (const key of ['a', 'b', 'c']) world.put(key);
    world.forget();
    const second = world.listen();
    while (world.watch.flush());
    world.put('d');
    while (world.watch.flush());
    expect(first.map(({ kind }) => kind)).toEqual(['created', 'canceled']);
    expect(first[1]).toMatchObject({ why: 'compacted' });
    expect(second).toMatchObject([{ kind: 'created' }, { kind: 'events', revision: 5, events: [{ revision: 5 }] }]);
  });

  test('also when a watcher compacts the store during delivery', () => {
    const world = new World();
    const heard: string[] = [];
    world.watch.watch(ALL, 0, (notice) => {
      heard.push(notice.kind);
      if (notice.kind === 'events') world.forget();
    });
    world.watch.flush();
    for (const key of ['a', 'b', 'c', 'd', 'e']) world.put(key);
    while (world.watch.flush());
    expect(heard).toEqual(['created', 'events', 'canceled']);
  });

  test('delivers each change once and in order, until the end or a compacted notice', () => {
    for (let seed = 1; seed <= 300; seed++) {
      const random = seeded(seed);
      const world = new World();
      const ears: { readonly heard: WatchNotice<Change>[]; readonly from: number }[] = [];
      for (let i = 0; i < 60; i++) {
        const fate = randomBelow(random, 8);
        if (fate < 4) world.put('abc'[randomBelow(random, 3)]!);
        else if (fate === 4) ears.push({ from: world.written.length, heard: world.listen() });
        else if (fate === 5) world.forget();
        else world.watch.flush(randomBelow(random, 3) + 1);
      }
      while (world.watch.flush());
      for (const { heard, from } of ears) {
        const events = heard.flatMap((notice) => (notice.kind === 'events' ? notice.events : []));
        const told = events.map(({ revision, cell }) => `${revision}${cell.key}`);
        const isCanceled = heard.at(-1)?.kind === 'canceled';
        const end = isCanceled ? from + told.length : undefined;
        expect([seed, told]).toEqual([seed, world.written.slice(from, end)]);
      }
    }
  });
});

test('beyond watchersMax, the earliest watchers are admitted', () => {
  const store = new VersionedStore<string, Change>(new SortedArrayMap());
  const watch = new StateWatch<Change>(store, { keyOf: ({ cell }) => cell.key, watchersMax: 2 });
  const heard: string[] = [];
  const watchers = [0, 1, 2, 3].map((i) =>
    watch.watch(ALL, 0, (notice) => heard.push(`${i} ${'why' in notice ? notice.why : notice.kind}`)),
  );
  watchers[0]!.cancel();
  watch.flush();
  expect(heard).toEqual(['1 created', '2 created', '3 created', '3 too-many-watchers']);
  expect(() => watch.watch(ALL, Number.NaN, () => {})).toThrow('from must be a revision, not NaN');
});

describe('a watcher that is paused before its first notice', () => {
  const start = (world: World, range: WatchRange, onNotice = (): void => {}) => {
    const heard: string[] = [];
    const watcher = world.watch.watch(range, 0, ({ kind, revision }) => {
      heard.push(`${kind} ${revision}`);
      onNotice();
    });
    watcher.pause();
    world.watch.flush();
    return { heard, watcher };
  };
  const EMPTY: WatchRange = { low: 'b', high: 'b', single: false };

  test('receives created with its original revision after it resumes, and then the changes', () => {
    const world = new World();
    const { revision } = world.store;
    const { heard, watcher } = start(world, ALL);
    world.put('a');
    world.watch.flush();
    expect(heard).toEqual([]);
    watcher.resume();
    world.watch.flush();
    expect(heard).toEqual([`created ${revision}`, `events ${revision + 1}`]);
  });

  test('receives canceled only while it is not paused', () => {
    const world = new World();
    const { heard, watcher } = start(world, EMPTY, () => watcher.pause());
    for (const expected of [['created'], ['created', 'canceled']]) {
      watcher.resume();
      world.watch.flush();
      expect(heard.map((notice) => notice.split(' ')[0])).toEqual(expected);
    }
  });

  test('receives nothing after cancel()', () => {
    const world = new World();
    const { heard, watcher } = start(world, EMPTY);
    watcher.resume();
    watcher.cancel();
    expect([world.watch.flush(), heard, world.watch.size]).toEqual([false, [], 0]);
  });
});
