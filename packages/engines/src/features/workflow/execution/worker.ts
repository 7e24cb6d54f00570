/** The worker of a workflow: a queue worker whose jobs are runs. */
import { offAbort, onAbort } from '@quorate/patterns/base';
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { stopOnAbort } from '../../../runtime/stop-signal.ts';
import { checkKnown, type Names } from '../../../runtime/validation/arguments.ts';
import type { HeldJob } from '../../queue/attempt.ts';
import type { QueueWorker } from '../../queue/worker.ts';
import type { Definition, WorkflowWorkOptions } from '../options.ts';
import { FORMAT, jobIdOf, type RunData } from '../storage/format.ts';
import type { RunStore } from '../storage/run-store.ts';
import { Activation, type WorkerState } from './activation.ts';
import { ForeignRuns } from './foreign-runs.ts';

const OPTIONS: Names<WorkflowWorkOptions> = {
  concurrentMax: true,
  ttlMs: true,
  pollMs: true,
  keepMs: true,
  signal: true,
};
const KEEP_MS = 30 * 86_400_000;

export function startWorker(definition: Definition, store: RunStore, options: WorkflowWorkOptions): QueueWorker {
  checkKnown('workflow.work', options, OPTIONS);
  const { context, name } = definition;
  const { concurrentMax, ttlMs = 10_000, pollMs, keepMs = KEEP_MS } = options;
  const draining = new AbortController();
  const state: WorkerState = { definition, store, ttlMs, pollMs: pollMs ?? 1000, draining: draining.signal };
  const foreignRuns = new ForeignRuns();

  const putOff = ({ id, format, version }: RunData): QueueOutcome => {
    const what =
      format > FORMAT ? 'a newer release of Quorate' : `version ${version}, which this process does not have`;
    const advice = format > FORMAT ? 'upgrade this process' : 'unless a deployment is under way, pass it in before';
    const message = `run ${id} of workflow ${name} needs ${what}, and is left to other workers: ${advice}`;
    context.warnings.once('QUORATE_WORKFLOW', message, { key: `version ${name} ${format} ${version}` });
    return { kind: 'release', delayMs: foreignRuns.delayMs(id, context.env.clock.monotonic()) };
  };
  const execute = async (claim: HeldJob): Promise<QueueOutcome | undefined> => {
    const data = JSON.parse(claim.job.data) as RunData | null;
    if (typeof data?.format !== 'number') return { kind: 'fail', error: 'this job is not a run of a workflow' };
    const run = data.format > FORMAT ? undefined : definition.functions.get(data.version);
    return run === undefined ? putOff(data) : new Activation(state, claim, data).run(run);
  };

  const forever = Number.MAX_SAFE_INTEGER;
  const workers = [
    store.jobQueue.workOn(execute, { concurrentMax, ttlMs, pollMs, keepMs, keepDeadMs: forever, runMaxMs: forever }),
  ];
  if (store.acceptsTransactions)
    workers.push(
      store.signalQueue.work(
        async ({ data: { id, message } }) => {
          if (await store.deliver(jobIdOf(name, id), message)) return;
          throw new EngineError('refused', `run ${id} of workflow ${name} has finished or does not exist`);
        },
        { concurrentMax: 100, ttlMs, pollMs },
      ),
    );
  const onDrain = { handleEvent: (): void => draining.abort() };
  onAbort(context.shutdown.draining, onDrain);
  const stop = async (): Promise<void> => {
    offAbort(context.shutdown.draining, onDrain);
    draining.abort();
    await Promise.all(workers.map((worker) => worker.stop()));
  };
  const stopWhenEmpty: QueueWorker['stopWhenEmpty'] = async (emptyOptions) => {
    try {
      // The signals go first, because they wake runs.
      for (const worker of workers.toReversed()) await worker.stopWhenEmpty(emptyOptions);
    } finally {
      await stop();
    }
  };
  return stopOnAbort(context, options.signal, { stop, stopWhenEmpty, [Symbol.asyncDispose]: stop });
}
