import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('a Response that is not ok is retried, no sooner than its Retry-After, and its body is discarded', () =>
  simulated(async (shared, env) => {
    const outbox = shared.outbox();
    const refusal = new Response('busy', { status: 500, headers: { 'retry-after': '30' } });
    const deliver = vi.fn(({ attempt }: { attempt: number }) => (attempt === 1 ? refusal : new Response()));
    await outbox.send(undefined, { key: 'order', body: 1 });
    void outbox.relay(deliver, { retryDelayMs: () => 100 });
    await sleep(env, 29_000);
    expect(deliver).toHaveBeenCalledTimes(1);
    expect(refusal.bodyUsed).toBe(true);
    expect(await shared.outboxes()).toMatchObject([{ waiting: 1 }]);
    await sleep(env, 10_000);
    expect(deliver).toHaveBeenCalledTimes(2);
    expect(await shared.outboxes()).toEqual([]);
    await shared.close();
  }));

test.each([302, 404, 500])('a message that always gets status %i is dead-lettered after attemptsMax', (status) =>
  simulated(async (shared, env) => {
    using _ = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const outbox = shared.outbox();
    const deliver = vi.fn(async () => new Response(null, { status }));
    await outbox.send(undefined, { key: 'order', body: 1 });
    void outbox.relay(deliver, { attemptsMax: 3, retryDelayMs: () => 100 });
    await sleep(env, 5000);
    expect(deliver).toHaveBeenCalledTimes(3);
    expect(await outbox.deadLetters()).toMatchObject([{ body: 1, why: expect.stringContaining(`status ${status}`) }]);
    await shared.close();
  }),
);

test.each([undefined, null, false, { ok: false, status: 500 }])('a delivery that resolves with %o succeeds', (result) =>
  simulated(async (shared, env) => {
    const deliver = vi.fn(() => result);
    await shared.outbox().send(undefined, { key: 'order', body: 1 });
    void shared.outbox().relay(deliver);
    await sleep(env, 5000);
    expect(deliver).toHaveBeenCalledTimes(1);
    expect(await shared.outboxes()).toEqual([]);
    await shared.close();
  }),
);
