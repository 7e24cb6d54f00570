import { expect, test } from 'vitest';
import { sleep } from '../../runtime/async/time.ts';
import { simulated } from './instances.fixture.ts';

const TIMES = { freshMs: 500, staleMs: 600_000 };

test.each([0, 50])('who has found an old value keeps what he fetches behind it, in %i ms', (ms) =>
  simulated(2, async (env, first, second) => {
    let version = 0;
    const load = async () => (ms === 0 ? ++version : sleep(env, ms).then(() => ++version));
    await first!.shared.cache('rates', load, TIMES).get('EUR');
    const rates = second!.shared.cache('rates', load, TIMES);
    for (const expected of [1, 2, 3]) {
      await sleep(env, 2000);
      expect(await rates.get('EUR')).toBe(expected);
    }
  }),
);

test('but not when he has forgotten the key meanwhile', () =>
  simulated(2, async (env, first, second) => {
    let version = 0;
    const load = () => sleep(env, 500).then(() => ++version);
    await first!.shared.cache('rates', load, TIMES).get('EUR');
    await sleep(env, 2000);
    const rates = second!.shared.cache('rates', load, TIMES);
    expect(await rates.get('EUR')).toBe(1);
    await rates.invalidate('EUR');
    await sleep(env, 700);
    expect(await rates.get('EUR')).toBe(3);
  }));

test('also after a failure, when he has been given the old one again meanwhile', () =>
  simulated(2, async (env, first, second) => {
    let version = 0;
    const load = () => sleep(env, 200).then(() => (++version === 2 ? Promise.reject(new Error('503')) : version));
    const [early, late] = [first, second].map((each) =>
      each!.shared.cache('rates', load, { ...TIMES, staleIfErrorMs: 600_000 }),
    );
    for (const [rates, pauseMs] of [
      [early, 3000],
      [early, 3000],
      [late, 50],
      [late, 3000],
    ] as const) {
      expect(await rates!.get('EUR')).toBe(1);
      await sleep(env, pauseMs);
    }
    expect(await late!.get('EUR')).toBe(3);
  }));
