import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { LoginThrottle } from './login-throttle.ts';

/** A virtual clock that advances only while a caller waits. */
class Bench {
  #now = 1;
  readonly #timers: { readonly at: number; readonly fn: () => void }[] = [];
  readonly attempts: LoginThrottle = new LoginThrottle({
    clock: { monotonic: () => Instant.of(this.#now), wall: () => 0 as never },
    timers: {
      at: (at, fn) => {
        this.#timers.push({ at, fn });
        return { [Symbol.dispose]() {} };
      },
    },
  });
  looks = 0;

  /** Returns the delay of a login attempt in milliseconds. The correct password is `right`. */
  async try(from: string, name: string, password: string): Promise<number> {
    const since = this.#now;
    const made = this.attempts.make(from, name, password, async () => {
      this.looks += 1;
      return password === 'right';
    });
    let isDone = false;
    const done = () => {
      isDone = true;
    };
    made.then(done, done);
    for (;;) {
      for (let i = 0; i < 50; i++) await undefined;
      if (isDone) break;
      this.#timers.sort((a, b) => a.at - b.at);
      const next = this.#timers.shift();
      if (next === undefined) throw new Error('nothing to wait for');
      this.#now = Math.max(this.#now, next.at);
      next.fn();
    }
    expect(await made).toBe(password === 'right');
    return this.#now - since;
  }
}

test('delays repeated failures increasingly, up to ten seconds plus the delay for the address', async () => {
  const bench = new Bench();
  const waits: number[] = [];
  for (let i = 0; i < 12; i++) waits.push(await bench.try('1.1.1.1', 'ann', `guess ${i}`));
  expect(waits).toEqual([0, 0, 0, 250, 500, 1000, 2000, 4000, 8000, 10_000, 10_000, 10_000]);
});

test('does not delay other addresses, other user names or the correct password', async () => {
  const bench = new Bench();
  for (let i = 0; i < 12; i++) await bench.try('1.1.1.1', 'ann', `guess ${i}`);
  for (let i = 0; i < 3; i++) void bench.attempts.make('1.1.1.1', 'ann', `more ${i}`, async () => false);
  expect(await bench.try('2.2.2.2', 'ann', 'right')).toBe(0);
  expect(await bench.try('1.1.1.1', 'bob', 'right')).toBe(0);
  expect(await bench.try('1.1.1.1', 'ann', 'right')).toBe(0);
});

test('throttles an address that tries many user names, even after a successful login', async () => {
  const bench = new Bench();
  for (let i = 0; i < 20; i++) expect(await bench.try('1.1.1.1', `user ${i}`, 'guess')).toBe(0);
  expect(await bench.try('1.1.1.1', 'mallory', 'right')).toBe(0);
  const waits: number[] = [];
  for (let i = 0; i < 5; i++) waits.push(await bench.try('1.1.1.1', `other ${i}`, 'guess'));
  expect(waits).toEqual([250, 500, 1000, 2000, 2000]);
});

test('verifies concurrent logins with the same password once', async () => {
  const bench = new Bench();
  const all = await Promise.all(Array.from({ length: 500 }, () => bench.try('1.1.1.1', 'ann', 'right')));
  expect(new Set(all)).toEqual(new Set([0]));
  expect(bench.looks).toBe(1);
});

test('bounds pending verifications per address and in total', async () => {
  const { attempts } = new Bench();
  const never = (): Promise<boolean> => new Promise(() => {});
  const outcomes: string[] = [];
  for (let address = 0; address < 30; address++) {
    for (let i = 0; i < 100; i++) {
      const made = attempts.make(`1.1.1.${address}`, `user ${i}`, 'x', never);
      made.catch((error: { message: string }) => outcomes.push(error.message));
    }
  }
  for (let i = 0; i < 50; i++) await undefined;
  expect(outcomes.some((text) => text.includes('from this address'))).toBe(true);
  expect(outcomes.some((text) => text.includes('are pending: try again'))).toBe(true);
});
