import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';

test('a Date in the input or a result is a Date on the first run, after a resume, and for every caller', () =>
  simulated(async (shared) => {
    const date = new Date(0);
    const seen: unknown[] = [];
    const sagas = shared.sagas<{ at: Date }>('orders', [
      { name: 'pay', run: () => date },
      {
        name: 'send',
        attemptsMax: 1,
        run({ input, results }) {
          if (seen.push(input.at, results.get('pay')) < 6) throw new Error('no stamps');
        },
      },
    ]);
    await sagas.run('1', { at: date });
    await sagas.retry('1');
    const ends = [await sagas.retry('1', { kind: 'applied', result: date }), await sagas.run('1', { at: date })];
    for (const end of ends) if (end.kind === 'completed') seen.push(...end.results.values());
    expect(seen).toEqual(Array(8).fill(date));
  }));

test('a step whose result cannot be stored runs once, and is compensated', () =>
  simulated(async (shared) => {
    const [run, compensate] = [vi.fn(() => Symbol()), vi.fn()];
    const { kind } = await shared.sagas('orders', [{ name: 'pay', run, compensate }]).run('1', {});
    expect([kind, run.mock.calls.length, compensate.mock.calls.length]).toEqual(['compensated', 1, 1]);
  }));

test.each(['a nested rate limit', 'an HTTP client'])(
  'a step refused by %s keeps its key, and is compensated',
  (source) =>
    simulated(async (shared) => {
      const limit = shared.limit('bank', { max: 1, windowMs: 30 * 86_400_000 });
      await limit.acquire();
      const [keys, compensate] = [new Set<string>(), vi.fn()];
      const http429 = Object.assign(new Error('429'), { status: 429, code: 'rate-limited', retryAfterMs: 10 });
      const run = (_scope: unknown, { key }: { key: string }): Promise<unknown> => {
        keys.add(key);
        return source === 'an HTTP client' ? Promise.reject(http429) : limit.acquire({ waitMaxMs: 0 });
      };
      await shared.sagas('orders', [{ name: 'pay', run, compensate }]).run('1', {});
      expect([keys.size, compensate.mock.calls.length]).toEqual([1, 1]);
    }),
);
