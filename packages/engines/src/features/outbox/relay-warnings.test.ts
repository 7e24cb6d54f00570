import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('a burst reaches a receiver that accepts one message a second and refuses the rest', () =>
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
])('%d concurrent deliveries behind a limit of one a second cause %d timeout warnings', (concurrentMax, count) =>
  simulated(async (shared, env) => {
    using warned = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const [outbox, limit] = [shared.outbox(), shared.limit('mail', { perSecond: 1, burst: 1 })];
    for (let i = 0; i < 64; i++) await outbox.send(undefined, { key: `${i}`, body: i });
    void outbox.relay(({ signal }) => limit.acquire({ signal }), { concurrentMax });
    await sleep(env, 100_000);
    await shared.close();
    expect(warned.mock.calls.filter(([text]) => /lower concurrentMax/.test(`${text}`))).toHaveLength(count);
  }),
);

test('persistent delivery failures cause one warning with the error, and brief ones none', () =>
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
      detail: expect.stringMatching(/^Error: wrong broker\n +at /),
    });
  }));

test('dead letters cause one warning an hour, with the error', () =>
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
      detail: expect.stringMatching(/^Error: no such customer\n +at /),
    });
  }));

test.each(['read', 'remove'] as const)(
  'a relay warns once per stall if its %s gets no response while its lease is renewed',
  (question) =>
    simulated(async (shared, env, engine) => {
      using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
      void shared.outbox('x').relay(() => {});
      for (const stalls of [1, 2]) {
        const silent = vi.spyOn(engine.outboxes, question).mockReturnValue(new Promise<never>(() => {}));
        await shared.outbox('x').send(undefined, { key: 'k', body: 1 });
        await sleep(env, 60_000);
        silent.mockRestore();
        await sleep(env, 30_000);
        expect(warn.mock.calls).toEqual(
          Array(stalls).fill([expect.stringContaining('locked'), { code: 'QUORATE_OUTBOX' }]),
        );
      }
      await shared.close();
    }),
);

test('a relay warns of a stall if the server times out its requests', () =>
  simulated(async (shared, env, engine) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    vi.spyOn(engine.outboxes, 'read').mockRejectedValue(new EngineError('unavailable', 'lock timeout'));
    void shared.outbox('x').relay(() => {});
    await sleep(env, 60_000);
    expect(warn.mock.calls).toEqual([
      [expect.stringContaining('lock timeout'), { code: 'QUORATE_UNAVAILABLE' }],
      [expect.stringContaining('lock timeout'), { code: 'QUORATE_OUTBOX' }],
    ]);
    await shared.close();
  }));
