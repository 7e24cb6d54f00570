import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test.each(['read', 'remove'] as const)(
  'a relay whose %s gets no answer, while its lease is renewed, says so once each time',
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

test('so does one whose server ends the wait by itself', () =>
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
