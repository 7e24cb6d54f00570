import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('a burst gets through to a receiver that takes one a second, and refuses the others', () =>
  simulated(async (shared, env) => {
    const outbox = shared.outbox();
    for (let i = 0; i < 40; i++) await outbox.send(undefined, { key: `${i}`, body: i });
    const taken: number[] = [];
    void outbox.relay(() => {
      if (env.clock.wall() - (taken.at(-1) ?? 0) < 1000) throw new Error('too many');
      taken.push(env.clock.wall());
    });
    await sleep(env, 400_000);
    await shared.close();
    expect(taken).toHaveLength(40);
  }));

test.each([
  [64, 1],
  [8, 0],
])('with %d under way behind a limit of one a second, %d warning says that their time runs out', (sendingMax, count) =>
  simulated(async (shared, env) => {
    using warned = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const [outbox, limit] = [shared.outbox(), shared.limit('mail', { perSecond: 1, burst: 1 })];
    for (let i = 0; i < 64; i++) await outbox.send(undefined, { key: `${i}`, body: i });
    void outbox.relay(({ signal }) => limit.acquire({ signal }), { sendingMax });
    await sleep(env, 100_000);
    await shared.close();
    expect(warned.mock.calls.filter(([text]) => /lower sendingMax/.test(`${text}`))).toHaveLength(count);
  }),
);

test('deliveries that all fail are one warning with the reason, and a moment of failures is none', () =>
  simulated(async (shared, env) => {
    using warned = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const outbox = shared.outbox();
    let isAway = false;
    void outbox.relay(() => (isAway ? Promise.reject(new Error('wrong broker')) : undefined));
    const counts: number[] = [];
    for (const awayMs of [2000, 120_000, 120_000]) {
      isAway = true;
      for (let i = 0; i < 20; i++) await outbox.send(undefined, { key: `${i}`, body: i });
      await sleep(env, awayMs);
      isAway = false;
      await sleep(env, 200_000);
      counts.push(warned.mock.calls.length);
    }
    await shared.close();
    expect(counts).toEqual([0, 1, 2]);
    expect(warned).toHaveBeenLastCalledWith(expect.stringMatching(/all failed: wrong broker$/), {
      code: 'QUORATE_OUTBOX',
    });
  }));

test('messages that are parked are one warning an hour, with the reason', () =>
  simulated(async (shared, env) => {
    using warned = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const outbox = shared.outbox();
    void outbox.relay(() => Promise.reject(Object.assign(new Error('no such customer'), { retryable: false })));
    const counts: number[] = [];
    for (const key of ['a', 'b', 'c']) {
      await outbox.send(undefined, { key, body: 1 });
      await sleep(env, 2_000_000);
      counts.push(warned.mock.calls.length);
    }
    await shared.close();
    expect(counts).toEqual([1, 1, 2]);
    expect(warned).toHaveBeenLastCalledWith(expect.stringMatching(/dead-lettered a message .*: no such customer$/), {
      code: 'QUORATE_OUTBOX',
    });
  }));
