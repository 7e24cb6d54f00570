import { expect, test, vi } from 'vitest';
import { simulated } from '../simulated.fixture.ts';
import { pause } from '../world.ts';

test.each([
  ['the answer of once', undefined, 1],
  ['the beginning of a request', 'broken off', 1],
  ['the answer of a request', 'broken off', 2],
])('%s, acknowledged after it was given up, does not end a later answer', (_what, unfinished, lateWrite) =>
  simulated(async (shared, env, { records }) => {
    const put = records.put.bind(records);
    let writes = 0;
    vi.spyOn(records, 'put').mockImplementation((...given) =>
      ++writes === lateWrite ? put(...given).finally(() => pause(env, 60_000)) : put(...given),
    );
    const ask = async (reply: string, keepMs: number): Promise<string> => {
      const claim = await shared.claim('k', 'body', undefined, keepMs, unfinished);
      return typeof claim === 'string' ? claim : claim.keep(reply).then(() => reply);
    };
    await ask('first', 20_000).catch(() => {});
    await pause(env, 30_000);
    expect(await ask('second', 3_600_000)).toBe('second');
    await pause(env, 120_000);
    expect(await ask('third', 3_600_000)).toBe('second');
  }),
);
