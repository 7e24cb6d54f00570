import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { drain, QueuedPromise } from './queued-promise.ts';

type Kind = Pick<typeof Promise, 'resolve' | 'reject' | 'all' | 'race' | 'allSettled'> & {
  new <T>(
    executor: (resolve: (value: T | PromiseLike<T>) => void, reject: (reason: unknown) => void) => void,
  ): Promise<T>;
};

/** Builds a graph of promises that `numbers` determines, and logs the order of their callbacks. */
function play(Any: Kind, numbers: readonly number[]): string[] {
  const log: string[] = [];
  const made: Promise<unknown>[] = [Any.resolve(0)];
  for (const [i, number] of numbers.entries()) {
    const other = made[number % made.length]!;
    const say = (what: string) => (value: unknown) => {
      log.push(`${i} ${what} ${String(value)}`);
      return value;
    };
    const follow = (): Promise<unknown> => {
      switch (number % 9) {
        case 0:
          return other.then(say('then'), say('caught'));
        case 1:
          return other.then(() => Any.resolve(i)).then(say('inner'));
        case 2:
          return new Any((resolve) => resolve(other));
        case 3:
          return Any.reject(i).catch(say('caught'));
        case 4:
          return other.finally(() => void log.push(`${i} finally`));
        case 5:
          return Any.all(made.slice(-3)).then(say('all'), say('one failed'));
        case 6:
          return Any.race(made.slice(-2)).then(say('first'), say('first failed'));
        case 7:
          return other.then(() => {
            throw i;
          });
        default:
          return Any.allSettled(made.slice(-2)).then((all) => say('settled')(all.map(({ status }) => status)));
      }
    };
    const next = follow();
    next.then(say('seen'), say('seen to fail'));
    made.push(next);
  }
  return log;
}

test('callbacks run in the same order as with native promises', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(1000), { maxLength: 12 }), async (numbers) => {
      const expected = play(Promise as unknown as Kind, numbers);
      await new Promise((resolve) => setImmediate(resolve));
      const found = play(QueuedPromise as unknown as Kind, numbers);
      expect(found).toEqual([]);
      drain();
      expect(found).toEqual(expected);
    }),
  );
});

test('callbacks also run without a call to drain', async () => {
  const log: string[] = [];
  void QueuedPromise.resolve('a').then((value) => log.push(value));
  await Promise.resolve().then(() => {});
  expect(log).toEqual(['a']);
});
