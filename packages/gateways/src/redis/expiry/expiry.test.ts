import type { Timers } from '@quorate/env';
import { Instant, WallTime } from '@quorate/patterns/base';
import { beforeEach, expect, test } from 'vitest';
import type { Keyspace } from '../data/keyspace.ts';
import { Expiry } from './expiry.ts';

/** A fake keyspace that stores only expiry times, with a manual clock. */
class World {
  nowMs = 1_000_000;
  readonly taken: string[] = [];
  #ranMs = 0;
  #change: (key: string, value: { expiresAt: number | undefined }) => void = () => {};
  #due: { at: number; run: () => void } | undefined;

  readonly keyspace: Keyspace = Object.defineProperty(
    {
      review: () => {},
      markExpired: () => {},
      onChange: (listener: World['change']) => {
        this.#change = listener;
        return { [Symbol.dispose]: () => {} };
      },
      cellCount: () => 1,
      purgeSlice: async (key: string) => {
        this.taken.push(key);
        this.#change(key, { expiresAt: undefined });
      },
    },
    'nowMs',
    { get: () => this.nowMs },
  ) as unknown as Keyspace;
  readonly env = {
    clock: { monotonic: () => Instant.of(this.#ranMs), wall: () => WallTime.of(this.nowMs) },
    timers: {
      at: (at: number, run: () => void) => {
        this.#due = { at, run };
        return { [Symbol.dispose]: () => {} };
      },
    } as Timers,
  };

  get change(): (key: string, value: { expiresAt: number | undefined }) => void {
    return this.#change;
  }

  run(forMs: number): void {
    const end = this.#ranMs + forMs;
    while (this.#due !== undefined && this.#due.at <= end) {
      const { at, run } = this.#due;
      this.nowMs += at - this.#ranMs;
      this.#ranMs = at;
      run();
    }
    this.nowMs += end - this.#ranMs;
    this.#ranMs = end;
  }
}

let world: World;
let expiry: Expiry;
beforeEach(() => {
  world = new World();
  expiry = new Expiry(world.env, world.keyspace);
});

test('an expired key is deleted within a second, unless its TTL was extended or removed', () => {
  const expiresAt = world.nowMs + 5000;
  for (const key of ['a', 'later', 'stays']) world.change(key, { expiresAt });
  world.change('later', { expiresAt: expiresAt + 10_000 });
  world.change('stays', { expiresAt: undefined });
  world.run(4900);
  expect(world.taken).toEqual([]);
  world.run(1200);
  expect(world.taken).toEqual(['a']);
  expect(expiry.size).toBe(1);
  world.run(10_000);
  expect(world.taken).toEqual(['a', 'later']);
});

test('a node that is behind waits, and keeps a key whose TTL was extended elsewhere', () => {
  let heardUntilMs = world.nowMs + 499;
  expiry = new Expiry(world.env, world.keyspace, () => heardUntilMs);
  for (const key of ['a', 'later']) world.change(key, { expiresAt: world.nowMs + 500 });
  world.run(10_000);
  expect(world.taken).toEqual([]);
  world.change('later', { expiresAt: world.nowMs + 60_000 });
  heardUntilMs += 1;
  world.run(1000);
  expect(world.taken).toEqual(['a']);
});

test('many keys that expire together are deleted promptly, in small batches', () => {
  for (let i = 0; i < 50_000; i++) world.change(String(i), { expiresAt: world.nowMs + 500 });
  world.run(1000);
  expect(world.taken.length).toBe(500);
  world.run(1000);
  expect(world.taken.length).toBe(50_000);
});

test('no key is deleted early after the clock is set back', () => {
  world.run(60_000);
  world.nowMs -= 60_000;
  world.change('a', { expiresAt: world.nowMs + 30_000 });
  world.run(29_000);
  expect(world.taken).toEqual([]);
  world.run(2000);
  expect(world.taken).toEqual(['a']);
});
