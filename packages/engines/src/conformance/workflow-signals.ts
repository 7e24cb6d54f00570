/** Cases for signals to a run that may not exist, or may have finished. */
import type { WorkflowSignalOptions } from '../features/workflow/options.ts';
import type { WorkflowRuns } from '../features/workflow/runs.ts';
import { expectEqual } from './expect.ts';
import type { QueueWorld } from './queue-case.ts';
import type { EngineCase } from './subject.ts';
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
];
