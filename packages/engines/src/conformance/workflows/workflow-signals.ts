/** Cases for signals to a run that may not exist, or may have finished. */

import type { WorkflowRuns } from '../../features/workflow/api/runs.ts';
import type { WorkflowSignalOptions } from '../../features/workflow/definition/options.ts';
import { expectCode, expectEqual } from '../expect.ts';
import type { QueueWorld } from '../queues/queue-case.ts';
import type { EngineCase } from '../subject.ts';
import { workflowCase } from './workflow-case.ts';

const QUICK = { pollMs: 50 };

type Send = (id: string, name: string, value: unknown, options: Omit<WorkflowSignalOptions, 'tx'>) => Promise<unknown>;

/** Returns a function that sends a signal in a transaction and waits for its relay, if the backend has transactions. */
function transactionalSender(
  { client, until }: QueueWorld,
  runs: WorkflowRuns<unknown, unknown, unknown>,
): Send | undefined {
  const { shared, transaction } = client;
  if (transaction === undefined || shared.backend.queues!.completeWithin === undefined) return undefined;
  const relays = shared.queue(`workflow-signals/${runs.name}`);
  return async (id, name, value, options) => {
    await transaction((tx) => runs.signal(id, name, value, { ...options, tx }));
    await until('the signal to be relayed', async () => {
      const { waiting, delayed, running } = await relays.counts();
      return waiting + delayed + running === 0;
    });
    expectEqual((await relays.counts()).dead, 0, 'the dead letters among the signals');
  };
}

export const workflowSignalCases: readonly EngineCase[] = [
  workflowCase('a signal with ifRunning reaches only an unfinished run', async (world) => {
    const drips = world.client.shared.workflow(world.queue.name, (wf, _: unknown) => wf.receive('click'));
    const ifRunning = true;
    expectEqual(await drips.signal('1', 'click', 'early', { ifRunning }), false, 'a signal before the start');
    await drips.start('1', null);
    expectEqual(await drips.signal('1', 'click', 'in time', { ifRunning }), true, 'a signal to an unfinished run');
    drips.work(QUICK);
    expectEqual(await drips.result('1'), 'in time', 'the received signal');
    expectEqual(await drips.signal('1', 'click', 'late', { ifRunning }), false, 'a signal after the end');

    const send = transactionalSender(world, drips);
    await drips.start('2', null);
    for (const id of ['1', '2', '3']) await send?.(id, 'click', 'committed', { ifRunning });
    if (send !== undefined) expectEqual(await drips.result('2'), 'committed', 'the committed signal');
    expectEqual((await drips.get('1'))?.signals, [], 'the signals of the finished run');
  }),

  workflowCase('startWith starts a run, and replaces a finished one', async (world) => {
    const { shared } = world.client;
    const { name } = world.queue;
    const parts = shared.workflow(`${name} parts`, async (wf) => wf.id);
    const seen = new Set<string>();
    const notes = shared.workflow(
      name,
      async (wf, input: unknown) => {
        const note = await wf.receive('note');
        seen.add(await wf.step('key', ({ key }) => key)).add(await wf.child('part', parts, undefined));
        wf.progress('done');
        return [input, note];
      },
      { version: 2 },
    );
    await notes.signal('1', 'note', 'a', { startWith: null, dedupeKey: 'a' });
    const worker = notes.work(QUICK);
    parts.work(QUICK);
    expectEqual(await notes.result('1'), [null, 'a'], 'the first run');
    await worker.stop();

    await notes.signal('1', 'note', 'a', { startWith: 'repeat', dedupeKey: 'a' });
    expectEqual((await notes.get('1'))?.state, 'completed', 'the run after a repeated signal');
    await shared.admin.workflow(name).signal('1', 'note', 'b', { startWith: 'second' });
    const { state, input, steps, signals, restarts, progress } = (await notes.get('1'))!;
    expectEqual(
      [state, input, steps, signals.map(({ value }) => value), restarts, progress],
      ['queued', 'second', [], ['b'], 0, undefined],
      'the new run',
    );
    // Only a worker that lacks the version of the first run is left.
    const newer = shared
      .workflow(name, async (wf, input: unknown) => [input, await wf.receive('note')], { version: 3 })
      .work(QUICK);
    expectEqual(await notes.result('1'), ['second', 'b'], 'the second run');
    expectEqual((await notes.get('1'))?.progress, undefined, 'the progress of the second run');
    await newer.stop();
    notes.work(QUICK);

    await notes.signal('1', 'note', 'a', { startWith: 'repeat', dedupeKey: 'a' });
    const other = { startWith: 'other', dedupeKey: 'a' };
    await expectCode(() => notes.signal('1', 'note', 'other', other), 'mismatch', 'a key of an earlier run');
    await notes.signal('1', 'note', 'c', { startWith: 'third' });
    expectEqual(await notes.result('1'), ['third', 'c'], 'the third run');
    expectEqual(seen.size, 4, 'the step keys and child ids of two runs');
    expectEqual(await notes.start('1', 'third'), false, 'a start with the input of the latest run');
  }),

  workflowCase('each signal with startWith is received once, by one run after another', async (world) => {
    const batches = new Map<string, unknown[]>();
    const digests = world.client.shared.workflow(world.queue.name, async (wf, _: unknown) => {
      const items = [await wf.receive('item'), await wf.receive('item', { timeoutMs: 0 })];
      await wf.step(
        'send',
        ({ key }) =>
          void batches.set(
            key,
            items.filter((each) => each !== undefined),
          ),
      );
    });
    const sent: number[] = [];
    const next = (): number => sent.push(sent.length) - 1;
    const startWith = null;
    for (let count = 0; count < 5; count++) await digests.signal('1', 'item', next(), { startWith });
    digests.work(QUICK);
    await digests.result('1');
    expectEqual([...batches.values()], [[0, 1], [2, 3], [4]], 'the batches of signals that were waiting');
    await Promise.all([1, 2, 3, 4].map(() => digests.signal('1', 'item', next(), { startWith })));
    await digests.result('1');
    const send = transactionalSender(world, digests);
    for (const id of ['1', '2']) await send?.(id, 'item', next(), { startWith });
    await world.until('all signals', () => [...batches.values()].flat().length >= sent.length);
    expectEqual(
      [...batches.values()].flat().toSorted((a, b) => Number(a) - Number(b)),
      sent,
      'the received signals',
    );
  }),

  workflowCase('a run that receives no signal with startWith leaves them listed', async ({ client, queue }) => {
    const keys = new Set<string>();
    const deaf = client.shared.workflow(queue.name, (wf) => wf.step('work', ({ key }) => void keys.add(key)));
    deaf.work(QUICK);
    for (const count of [1, 2]) {
      await deaf.signal('1', 'item', count, { startWith: null });
      await deaf.result('1');
      const listed = (await deaf.get('1'))?.signals.map(({ value }) => value);
      expectEqual([keys.size, listed], [count, [1, 2].slice(0, count)], 'the runs so far, and their signals');
    }
  }),

  workflowCase('startWith waits behind a failed run, until it is redriven, cancelled or deleted', async (world) => {
    let isDown = true;
    const sent = new Set<string>();
    const digests = world.client.shared.workflow(world.queue.name, async (wf, _: unknown) => {
      const item = await wf.receive<string>('item');
      await wf.step('send', () => (isDown ? Promise.reject(new Error('down')) : void sent.add(item)), {
        attemptsMax: 1,
      });
    });
    digests.work(QUICK);
    for (const id of ['redriven', 'cancelled', 'deleted']) {
      await digests.signal(id, 'item', `${id} 1`, { startWith: null, tags: ['mail'] });
      await expectCode(() => digests.result(id), 'refused', 'the first run');
      await digests.signal(id, 'item', `${id} 2`, { startWith: null });
      const { state, signals, tags } = (await digests.get(id))!;
      expectEqual([state, signals.length, tags], ['failed', 1, ['mail']], 'the run after another signal');
    }
    isDown = false;
    const answers = [
      await digests.redrive('redriven'),
      await digests.cancel('cancelled'),
      await digests.delete('deleted'),
    ];
    expectEqual(answers, [true, true, true], 'the results of the calls');
    await digests.signal('deleted', 'item', 'deleted 3', { startWith: null });
    for (const id of ['redriven', 'cancelled', 'deleted']) await digests.result(id);
    expectEqual([...sent].sort(), ['cancelled 2', 'deleted 3', 'redriven 1', 'redriven 2'], 'the sent items');
  }),
];
