import { setTimeout as sleep } from 'node:timers/promises';
import { SagaRefusal } from '@quorate/patterns/transactions';
import { expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { observe } from './observe.ts';

test.each([
  ['never ends', () => new Promise<void>(() => {})],
  ['rejects with nothing', () => Promise.reject()],
  ['throws a SagaRefusal', () => Promise.reject(new SagaRefusal('no money'))],
])('a delivery that %s has failed', async (_how, deliver) => {
  const outcomes: string[] = [];
  using _ = observe((kind) => (outcome) => kind === 'outbox.deliver' && outcomes.push(outcome));
  await using shared = memory();
  const outbox = shared.outbox('o');
  await outbox.send(undefined, { key: 'k', body: 1 });
  void outbox.relay(deliver, { runMaxMs: 20 });
  await expect.poll(() => outcomes[0], { timeout: 20_000 }).toBe('failed');
});

test.each([
  [3, 'refused'],
  [1, 'failed'],
])(
  'a run that close() interrupts is counted as in its history: with attemptsMax %i, as %s',
  async (attemptsMax, outcome) => {
    const outcomes: string[] = [];
    using _ = observe((kind) => (outcome) => kind === 'job.run' && outcomes.push(outcome));
    const shared = memory();
    const begun: string[] = [];
    const works = {
      plain: (signal: AbortSignal) => sleep(60_000, 0, { signal }),
      wrapped: (signal: AbortSignal) => works.plain(signal).catch(() => Promise.reject(new Error('it has stopped'))),
    };
    for (const [name, work] of Object.entries(works))
      await shared.cron(name, { everyMs: 100, attemptsMax, onError() {} }, ({ signal }) => {
        begun.push(name);
        return work(signal);
      });
    await expect.poll(() => begun.length, { timeout: 20_000 }).toBe(2);
    await shared.close();
    expect(outcomes).toEqual([outcome, outcome]);
  },
);

test('a once whose work hits a rate limit has failed', async () => {
  const outcomes: string[] = [];
  using _ = observe((kind) => (outcome) => kind === 'once' && outcomes.push(outcome));
  await using shared = memory();
  const limit = shared.limit('bank', { max: 1, windowMs: 60_000 });
  await limit.acquire();
  await expect(shared.once('k', () => limit.acquire({ waitMaxMs: 0 }))).rejects.toMatchObject({ code: 'rate-limited' });
  expect(outcomes).toEqual(['failed']);
});
