import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { describe, expect, test } from 'vitest';
import { sleep } from '../async/time.ts';
import { everything, simulated } from './everything.fixture.ts';
import { observe } from './observe.ts';
import { OPERATION_KINDS, type OperationCall, type OperationKind } from './operation.ts';

/** Returns the kind, outcome and fields of each operation during `run`. */
async function seenDuring(run: () => Promise<void>): Promise<[OperationKind, string, OperationCall][]> {
  const seen: [OperationKind, string, OperationCall][] = [];
  const observing = observe((kind, call) => (outcome) => void seen.push([kind, outcome, call]));
  try {
    await run();
  } finally {
    observing[Symbol.dispose]();
  }
  return seen;
}

/** A schedule starts a chat that never ends, so its later times are skipped. */
const scheduledChat = (): Promise<void> =>
  simulated(async (shared, env) => {
    const rateLimit = shared.limit('model', { max: 1, windowMs: 60_000 });
    const chats = shared.workflow('chats', async (wf) => {
      const question = await wf.request('ask');
      for (const name of ['think', 'answer']) await wf.step(name, ({ emit }) => emit(name), { rateLimit });
      await wf.waitFor('rating', shared.stream('ratings'), { key: wf.id, timeoutMs: 1 });
      await question.reply('done');
      return wf.restart(undefined);
    });
    chats.work();
    await chats.schedules.put('minutely', { everyMs: 60_000, overlap: 'skip' });
    await sleep(env, 150_000);
    const [run] = (await chats.find()).runs;
    await chats.request(run!.id, 'ask', 1, { waitMaxMs: 300_000 });
    await sleep(env, 1000);
    await shared.close();
  });

describe('a subscriber to the tracing channels', () => {
  test('sees each kind of operation, with its fields and outcome', async () => {
    const seen = await seenDuring(() => everything());
    const ofChat = await seenDuring(scheduledChat);
    const told = (kind: OperationKind): unknown[] =>
      seen.filter(([each]) => each === kind).map(([, outcome, { name }]) => [name, outcome]);
    expect(new Set([...seen, ...ofChat].map(([kind]) => kind))).toEqual(
      new Set(OPERATION_KINDS.filter((kind) => !/stall|duplicate|actor/.test(kind))),
    );
    expect(new Set(seen.map(([, , { engine }]) => engine))).toEqual(new Set(['memory']));
    expect(told('lock.take')).toEqual(
      expect.arrayContaining([
        ['door', 'done'],
        ['window', 'done'],
      ]),
    );
    expect(told('lock.hold')).toEqual(expect.arrayContaining([['door', 'done']]));
    expect(told('limit.take')).toEqual([
      ['bank', 'done'],
      ['bank', 'refused'],
    ]);
    expect(told('cache.fill')).toEqual([['rates', 'done']]);
    expect(told('outbox.deliver')).toEqual([['mail', 'done']]);
    for (const kind of [
      'workflow.request',
      'workflow.wait',
      'workflow.waitFor',
      'workflow.output',
      'workflow.restart',
    ] as const)
      expect(ofChat, kind).toContainEqual([kind, 'done', expect.objectContaining({ name: 'chats' })]);
    expect(told('job.run')).toEqual([['report', 'failed']]);
    const of = (kind: OperationKind): object[] => seen.filter(([each]) => each === kind).map(([, , call]) => call);
    expect(of('once')).toMatchObject([{ isRepeated: false }, { isRepeated: true }]);
    expect(of('saga.step')).toMatchObject([
      { name: 'orders', step: 'reserve', direction: 'forward', attempt: 1 },
      { name: 'orders', step: 'pay', direction: 'forward', error: { message: 'no money' } },
      { name: 'orders', step: 'reserve', direction: 'back' },
    ]);
    expect(of('job.run')).toMatchObject([
      { attempt: 1, scheduledAt: expect.any(Date), error: { message: 'no paper' } },
    ]);
  });

  test('learns of a lost lock at the same moment as its holder', async () => {
    const seen = await seenDuring(() =>
      simulated(async (shared, env) => {
        const held = await shared.lock('door', { ttlMs: 1000 }).acquire();
        const { leases } = shared.backend;
        leases.renew = () => Promise.reject(new Error('the network is gone'));
        await sleep(env, 1500);
        expect(held.signal.aborted).toBe(true);
      }),
    );
    expect(seen).toMatchObject([
      ['lock.take', 'done', { waits: true }],
      ['lock.hold', 'failed', { name: 'door', error: { code: 'lease-lost' } }],
    ]);
  });

  test('needs only the name of a channel', async () => {
    const names: unknown[] = [];
    const look = (message: unknown): void => void names.push((message as OperationCall).name);
    subscribe('tracing:quorate:cache.fill:start', look);
    await everything();
    unsubscribe('tracing:quorate:cache.fill:start', look);
    await everything();
    expect(names).toEqual(['rates']);
  });
});
