/** Cases for ids and dedupe keys that are used again with other content. */
import type { Stream } from '../../features/stream/stream.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { expectCode, expectEqual } from '../expect.ts';
import { bodiesOf, streamCase } from '../streams/stream-world.ts';
import {
  type EngineCase,
  hasOneWriter,
  isSerializationFailure,
  transactionWithRetry,
  withClients,
} from '../subject.ts';
import { workflowCase } from '../workflows/workflow-case.ts';
import { queueCase } from './queue-case.ts';
import { HOUR_MS, listAll, storeCase } from './queue-worker.ts';

const IGNORE = { whenUsed: 'ignore' } as const;

/** Returns the code of each rejection, in the order of the calls. */
const outcomesOf = async (calls: readonly Promise<unknown>[]): Promise<string[]> =>
  (await Promise.allSettled(calls)).map((result) => (result.status === 'fulfilled' ? 'ok' : result.reason.code));

async function expectRefusal(call: Promise<unknown>, what: string): Promise<void> {
  const found = await call.then(
    () => 'resolved',
    (error: unknown) => {
      if (isSerializationFailure(error)) throw error;
      return error instanceof EngineError ? `${error.code} ${error.outcome}` : String(error);
    },
  );
  expectEqual(found, 'mismatch not-applied', what);
}

const queues: readonly EngineCase[] = [
  queueCase('a used id is refused with another payload or key, and so is the whole call', async ({ queue }) => {
    await queue.addMany([
      { data: 'ann', id: '1' },
      { data: 'bob', id: '2', key: 'k' },
      { data: 'ann', id: '1' },
    ]);
    await queue.add('ann', { id: '1', priority: 5 });
    await expectRefusal(queue.add('eve', { id: '1' }), 'another payload');
    await expectRefusal(queue.add('ann', { id: '1', key: 'j' }), 'a key');
    await expectRefusal(queue.add('bob', { id: '2' }), 'no key');
    const others = [...'abcdef'].map((id) => ({ data: 'new', id, key: id }));
    await expectRefusal(queue.addMany([...others, { data: 'eve', id: '1' }]), 'a batch');
    await expectRefusal(
      queue.addMany([
        { data: 'x', id: '3' },
        { data: 'y', id: '3' },
      ]),
      'two payloads in one batch',
    );
    expectEqual((await listAll(queue, 'waiting', 100)).sort(), ['ann', 'bob'], 'the jobs after the refusals');
    const ids = await queue.addMany([
      { data: 'eve', id: '1', ...IGNORE },
      { data: 'cy', id: 'a', key: 'z', ...IGNORE },
    ]);
    expectEqual([ids, (await queue.get('1'))?.data], [['1', 'a'], 'ann'], 'a batch that ignores the difference');
    await expectRefusal(queue.add('eve', { id: 'a', key: 'z' }), 'a repeat of a job that was added with ignore');
    await queue.cancel('1');
    await queue.add('eve', { id: '1' });
    await expectRefusal(queue.add('ann', { id: '1' }), 'the payload of a job that was replaced');
  }),

  storeCase(
    'an id that outlives its job keeps its fingerprint, and a job without one is not compared',
    async (worker, { queue }) => {
      await queue.add('ann', { id: '1' });
      const [job] = await worker.expect('ann', 'the job');
      await worker.settle(job);
      await worker.store.maintain(queue.name, { keepMs: 0, keepIdsMs: HOUR_MS, keepDeadMs: HOUR_MS });
      expectEqual(await queue.get('1'), undefined, 'the expired job');
      await expectRefusal(queue.add('bob', { id: '1' }), 'another payload');
      await queue.add('ann', { id: '1' });
      await queue.delete('1');
      const blank = {
        priority: 0,
        delayMs: 0,
        runAtMs: undefined,
        keyConcurrentMax: 1,
        dedupeKey: undefined,
        replaces: false,
      };
      await worker.store.add(queue.name, [{ ...job!, ...blank, isNamed: true }]);
      await queue.add('bob', { id: '1' });
      await worker.expect('ann', 'the job of an earlier release');
    },
  ),

  queueCase(
    'of concurrent jobs with one id, only those with the stored payload are accepted',
    async ({ queue, subject }) =>
      withClients(subject, 1, async (other) => {
        const queues = [queue, other.shared.queue<string>(queue.name)];
        const payloads = ['a', 'b', 'c', 'a'];
        for (const id of ['1', '2', '3']) {
          const outcomes = await outcomesOf(payloads.map((data, at) => queues[at % 2]!.add(data, { id })));
          const stored = (await queue.get(id))?.data;
          expectEqual(
            outcomes,
            payloads.map((data) => (data === stored ? 'ok' : 'mismatch')),
            'the outcomes',
          );
        }
      }),
  ),

  queueCase('a used id leaves a transaction usable', async ({ queue, client }) => {
    if (client.transaction === undefined || client.shared.backend.queues!.completeWithin === undefined) return;
    if (hasOneWriter(client)) await queue.add('ann', { id: '1' });
    const work = async (tx: unknown): Promise<void> => {
      // This starts the transaction's snapshot.
      await queue.add('first', { id: '0', tx });
      if (!hasOneWriter(client)) await queue.add('ann', { id: '1' });
      await expectRefusal(
        queue.addMany(
          [
            { data: 'lost', id: '2' },
            { data: 'bob', id: '1' },
          ],
          { tx },
        ),
        'a committed id',
      );
      await expectRefusal(queue.add('bob', { id: '0', tx }), 'an id of the same transaction');
      await queue.addMany([{ data: 'bob', id: '1', ...IGNORE }, { data: 'last' }], { tx });
    };
    await transactionWithRetry(client, work);
    expectEqual((await listAll(queue, 'waiting', 100)).sort(), ['ann', 'first', 'last'], 'the jobs');
  }),
];

const event = (id: string, body: string, key: string = 'k') => ({ id, key, body });

const streams: readonly EngineCase[] = [
  streamCase('a used id is refused with another body or key, and so is the whole call', async ({ client, name }) => {
    const stream: Stream<string, unknown> = client.shared.stream(`${name} v`, { versioned: true });
    await stream.append([event('1', 'ann'), event('1', 'ann')], { expectedVersion: 0 });
    await stream.append([event('1', 'ann')], { expectedVersion: 0 });
    await expectRefusal(stream.append([event('1', 'ann', 'j')], { expectedVersion: 0 }), 'another key');
    await expectRefusal(stream.append([event('2', 'lost', 'j'), event('1', 'bob')]), 'another body');
    await expectRefusal(stream.append([event('3', 'x'), event('3', 'y')]), 'two bodies in one call');
    await stream.append([event('1', 'bob', 'j'), event('2', 'cy', 'j')], { expectedVersion: 0, ...IGNORE });
    await stream.append([{ ...event('2', 'dee'), ...IGNORE }]);
    expectEqual(await bodiesOf(stream.read()), ['ann', 'cy'], 'the events');
  }),

  streamCase('a used id fails only its own call, also in a shared request', async ({ stream }) => {
    await stream.append([event('1', 'a')]);
    const calls = [
      event('2', 'b'),
      event('2', 'x'),
      { ...event('1', 'x'), ...IGNORE },
      event('1', 'x'),
      event('3', 'c'),
    ];
    const outcomes = await outcomesOf(calls.map((each) => stream.append([each])));
    expectEqual(outcomes, ['ok', 'mismatch', 'ok', 'mismatch', 'ok'], 'the outcomes');
    expectEqual(await bodiesOf(stream.read()), ['a', 'b', 'c'], 'the events');
  }),

  streamCase('a used id leaves a transaction usable', async ({ stream, client, store }) => {
    if (client.transaction === undefined || store.swapWithin === undefined) return;
    await stream.append([event('1', 'a')]);
    await client.transaction(async (tx) => {
      await expectRefusal(stream.append([event('2', 'lost'), event('1', 'x')], { tx }), 'a committed id');
      await stream.append([event('1', 'x'), event('2', 'b')], { tx, ...IGNORE });
      await expectRefusal(stream.append([event('2', 'x')], { tx }), 'an id of the same transaction');
    });
    expectEqual(await bodiesOf(stream.read()), ['a', 'b'], 'the events');
  }),

  streamCase(
    'an event without a fingerprint is not compared, and has no unique id',
    async ({ stream, store, name }) => {
      const earlier = { id: '1', isUnique: true, key: 'k', hash: 0, body: '"a"', headers: '' } as const;
      await store.append(name, { id: '0'.repeat(24), mayRepeat: false, partitions: 4, events: [earlier] });
      await stream.append([event('1', 'x'), event('2', 'b')]);
      const found = await Array.fromAsync(stream.read(), ({ body, uniqueId }) => [body, typeof uniqueId]);
      expectEqual(
        found,
        [
          ['a', 'undefined'],
          ['b', 'string'],
        ],
        'the events',
      );
    },
  ),
];

const workflows: readonly EngineCase[] = [
  workflowCase(
    'a used dedupeKey is refused with another value, also after a restart and at the end',
    async ({ client, queue }) => {
      const desk = client.shared.workflow(queue.name, async (wf, seen: readonly unknown[]) => {
        const question = await wf.request('ask');
        await question.reply(`for ${question.value}`);
        const notes = [...seen, await wf.receive('note')];
        return notes.length < 2 ? wf.restart(notes) : notes;
      });
      const expectRefusals = async (when: string): Promise<void> => {
        await expectRefusal(desk.signal('1', 'note', 'other', { dedupeKey: 'a' }), `a signal ${when}`);
        await desk.signal('1', 'note', 'other', { dedupeKey: 'a', ...IGNORE });
        await desk.signal('1', 'note', { y: 2, x: 1 }, { dedupeKey: 'a' });
      };
      await desk.start('1', []);
      expectEqual(await desk.start('1', ['other'], IGNORE), false, 'a start that ignores the input');
      await desk.signal('1', 'note', { x: 1, y: 2 }, { dedupeKey: 'a' });
      await expectRefusals('that is waiting');
      desk.work({ pollMs: 50 });
      const ask = (value: string, dedupeKey: string, more = {}) =>
        desk.request('1', 'ask', value, { dedupeKey, ...more });
      expectEqual([await ask('ann', 'a'), await ask('cy', 'b')], ['for ann', 'for cy'], 'the replies');
      await expectRefusals('after a restart');
      await expectRefusal(desk.start('1', ['other']), 'a start after a restart');
      expectEqual(await desk.start('1', []), false, 'a repeated start');
      await expectRefusal(ask('bob', 'a'), 'a request');
      expectEqual(
        [await ask('ann', 'a'), await ask('bob', 'a', IGNORE)],
        ['for ann', 'for ann'],
        'the repeated replies',
      );
      await desk.signal('1', 'note', 'last', { dedupeKey: 'b' });
      expectEqual(await desk.result('1'), [{ x: 1, y: 2 }, 'last'], 'the signals that were received');
      await expectRefusals('after the end');
    },
  ),

  workflowCase(
    'a signal of a transaction with a used dedupeKey is a dead letter, and holds back no other',
    async (world) => {
      const { client, queue, until } = world;
      if (client.transaction === undefined || client.shared.backend.queues!.completeWithin === undefined) return;
      const pair = client.shared.workflow(queue.name, async (wf) => [await wf.receive('n'), await wf.receive('n')]);
      await pair.start('1', undefined);
      await client.transaction(async (tx) => {
        await pair.signal('1', 'n', 1, { dedupeKey: 'a', tx });
        await pair.signal('1', 'n', 2, { dedupeKey: 'a', tx });
        await pair.signal('1', 'n', 3, { dedupeKey: 'a', tx, ...IGNORE });
        await pair.signal('1', 'n', 4, { tx });
      });
      pair.work({ pollMs: 50 });
      expectEqual(await pair.result('1'), [1, 4], 'the signals');
      const relayed = client.shared.queue(`workflow-signals/${queue.name}`);
      await until('the signals to be relayed', async () => {
        const { waiting, running } = await relayed.counts();
        return waiting + running === 0;
      });
      const { jobs } = await relayed.list('dead');
      expectEqual(
        jobs.map(({ error }) => error?.includes('other content')),
        [true],
        'the dead letters',
      );
    },
  ),
];

const core: readonly EngineCase[] = [
  {
    name: 'a saga with a used id is refused with another input, unless that is ignored',
    run: (subject) =>
      withClients(subject, 1, async ({ shared }) => {
        const sagas = shared.sagas<string, string>('used ids', [{ name: 'echo', run: ({ input }) => input }]);
        await sagas.run('1', 'ann');
        await expectCode(() => sagas.run('1', 'bob'), 'mismatch', 'another input');
        const result = await sagas.run('1', 'bob', IGNORE);
        expectEqual(result.kind === 'completed' && result.results.get('echo'), 'ann', 'the result');
        await shared.close();
      }),
  },
];

export const usedIdCases: Readonly<Record<'core' | 'queues' | 'streams' | 'workflows', readonly EngineCase[]>> = {
  core,
  queues,
  streams,
  workflows,
};
