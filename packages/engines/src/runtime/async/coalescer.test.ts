import { expect, test } from 'vitest';
import { Rounds } from './coalescer.ts';
import { simulated } from '../../api/simulated.fixture.ts';
import { pause } from './time.ts';

test('who comes during a round shares the next, also after a failure', () =>
  simulated(async (_shared, env) => {
    const rounds = new Rounds<number>();
    let count = 0;
    const work = () => pause(env, 100).then(() => (++count === 1 ? Promise.reject('failed') : count));
    const calls = [0, 10, 90, 150, 500].map((ms) => pause(env, ms).then(() => rounds.join('k', work).catch(String)));
    expect(await Promise.all(calls)).toEqual(['failed', 2, 2, 3, 4]);
  }));
