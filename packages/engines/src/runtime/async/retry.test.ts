import { expect, test } from 'vitest';
import { repeat } from './retry.ts';
import { simulated } from '../../api/simulated.fixture.ts';
import { pause } from './time.ts';

test('repetitions take turns until close, and then keep no process for long', () =>
  simulated(async (_shared, env) => {
    const closing = new AbortController();
    const place = { lines: { closing: closing.signal } } as never;
    let ended = 0;
    for (let i = 0; i < 600; i++) void repeat(place, () => pause(env, 1000)).then(() => ended++);
    await pause(env, 1500);
    expect(ended).toBe(32);
    closing.abort();
    await pause(env, 2000);
    expect(ended).toBe(600);
  }));
