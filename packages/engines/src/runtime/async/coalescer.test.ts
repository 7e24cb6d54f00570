import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coalescer } from './coalescer.ts';
import { sleep } from './time.ts';

test('callers that arrive during a run share the next one, also after a failure', () =>
  simulated(async (_shared, env) => {
    const rounds = new Coalescer<number>();
    let count = 0;
    const work = () => sleep(env, 100).then(() => (++count === 1 ? Promise.reject('failed') : count));
    const calls = [0, 10, 90, 150, 500].map((ms) => sleep(env, ms).then(() => rounds.join('k', work).catch(String)));
    expect(await Promise.all(calls)).toEqual(['failed', 2, 2, 3, 4]);
  }));
