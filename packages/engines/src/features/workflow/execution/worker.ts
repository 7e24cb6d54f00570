/** The worker of a workflow: a queue worker whose jobs are runs. */

import { offAbort, onAbort } from '@quorate/patterns/base';
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import type { Declaration, Running } from '../../../runtime/declarations.ts';
import { CALLER, type Caller } from '../../../runtime/handlers/caller.ts';
import { stopOnAbort } from '../../../runtime/stop-signal.ts';
import { withCompanions } from '../../queue/companions.ts';
import { callerOfJob } from '../../queue/job-view.ts';
import { payloadDigestOf } from '../../queue/results.ts';
import type { HeldJob } from '../../queue/worker/attempt.ts';
import type { QueueWorker } from '../../queue/worker/worker.ts';
import type { Companion } from '../../queue-jobs/companion-queues.ts';
import { completeStart, newestCode } from '../control/any-version.ts';
import { companionsOf, type StartRun } from '../control/companions.ts';
import { RunSweeper } from '../control/sweeper.ts';
import type { Definition, WorkflowWorkOptions } from '../definition/options.ts';
import { Backfills } from '../queries/backfill.ts';
import { ANY_VERSION, fieldsIn, isRun, REQUESTED_AT, type RunData } from '../storage/format/run.ts';
import { isNewerFormat, predatesIndex } from '../storage/format/versions.ts';
import type { RelayedSignal, RunStore } from '../storage/run-store.ts';
import { type RelayedStart, relay } from '../storage/signal-relay.ts';
import { Activation, type WorkerState } from './activation.ts';
import { identifyRun, runClaim } from './claim-hooks.ts';
import { Wakers } from './events/wakers.ts';
import { RunCache } from './run-cache.ts';
import { StepLines } from './steps/step-lines.ts';

const KEEP_MS = 30 * 86_400_000;
/** How long a worker postpones a run whose storage format is too new for this version of Quorate. */
const NEWER_FORMAT_DELAY_MS = 30_000;

export function startWorker(
  definition: Definition,
  store: RunStore,
  options: WorkflowWorkOptions,
  start: StartRun,
  actions: Companion,
): QueueWorker {
  const { context, name, version, functions } = definition;
  const declarationOf = (number: number): Declaration => ({
    subject: `version ${number} of workflow ${name}`,
    identity: [functions.get(number)],
    advice: 'its workers need the same function object, so stop the first, or use another name or version',
  });
  const companions = [actions, ...companionsOf(store, start)];
  const worker = context.declarations.start(
    declarationOf(version),
    () => withCompanions(context, runWorker(definition, store, options, start), companions, options),
    [...functions.keys()].filter((number) => number !== version).map(declarationOf),
  );
  return stopOnAbort(context, options.signal, worker);
}

function runWorker(
  definition: Definition,
  store: RunStore,
  options: WorkflowWorkOptions,
  start: StartRun,
): QueueWorker & Running {
  const { context, name } = definition;
  const { concurrentMax, ttlMs = 10_000, pollMs, keepMs } = options;
  const draining = new AbortController();
  const cache = new RunCache(context.memory.copies);
  const wakers = new Wakers(store, options);
  const state: WorkerState = {
    definition,
    store,
    cache,
    wakers,
    ttlMs,
    pollMs: pollMs ?? 1000,
    keepMs: keepMs ?? KEEP_MS,
    draining: draining.signal,
  };

  const backfills = context.state(Backfills);
  // In the background, add any older runs that are missing from the index that `find()` uses. A failure is ignored,
  // because queries call `ensure` too.
  backfills.ensure(store).catch(() => {});

  const putOff = ({ id, format }: RunData): QueueOutcome => {
    const message = `run ${id} of workflow ${name} needs a newer release of Quorate, and is left to other workers: upgrade this process`;
    context.warnings.once('QUORATE_WORKFLOW', message, { key: `format ${name} ${format}` });
    return { kind: 'release', delayMs: NEWER_FORMAT_DELAY_MS };
  };
  const execute = async (claim: HeldJob): Promise<QueueOutcome | undefined> => {
    const data = fieldsIn(claim.job.data);
    if (!isRun(data)) return { kind: 'fail', error: 'this job is not a run of a workflow' };
    if (isNewerFormat(data.format)) return putOff(data);
    if (data.version === ANY_VERSION || data.replacing !== undefined) return completeStart(definition, data);
    if (predatesIndex(data.format)) await backfills.addClaimed(store, claim.job).catch(() => {});
    const run = definition.functions.get(data.version);
    // This worker has no function for the run's version. It was able to claim the job only because older versions of
    // Quorate stored no workflow version on jobs. Release the job and set its version, so that only workers with that
    // function claim it from now on.
    if (run === undefined) return { kind: 'release', delayMs: 0, version: data.version };
    const outcome = await runClaim(definition, claim, data.id, () => new Activation(state, claim, data).run(run));
    if (outcome?.kind !== 'complete') return outcome;
    if (data.deadline !== undefined) await store.timers.remove(claim.job);
    // With a `payloadDigest`, the notification to the callers of `result()` includes the result. Runs can reuse an id,
    // so those callers identify their run by the digest. Only the random `token` makes a payload unique, so a run
    // without one gets no digest.
    const isAnnounced = outcome.isAbandoned !== true && data.token !== undefined;
    return isAnnounced ? { ...outcome, payloadDigest: payloadDigestOf(claim.job.data) } : outcome;
  };

  const receive = async (id: string, data: RelayedSignal | RelayedStart, caller: Caller): Promise<void> => {
    if (!('start' in data)) return relay(store, id, data, definition, () => newestCode(definition));
    await start(data.id, data.start.input, {
      whenUsed: data.whenUsed,
      [CALLER]: caller,
      [REQUESTED_AT]: await store.relayAddedAtMs(id),
    });
  };

  const workOnRuns = (): QueueWorker =>
    store.jobQueue.workOn(
      execute,
      { concurrentMax, ttlMs, pollMs, keepMs, runMaxMs: Number.MAX_SAFE_INTEGER },
      {
        defaults: { keepMs: KEEP_MS, sweeper: new RunSweeper(store) },
        versions: [...definition.functions.keys()],
        keyQueue: store.signalQueue.name,
        identify: (job) => identifyRun(name, job),
      },
    );
  const workers = [workOnRuns()];
  wakers.standBy();
  const lines = context.state(StepLines);
  const stopServingLines = lines.serve({ ttlMs, pollMs });
  if (store.acceptsTransactions)
    workers.push(
      store.signalQueue.work((job) => receive(job.id, job.data, callerOfJob(job)), {
        concurrentMax: 100,
        ttlMs,
        pollMs,
        // Delete completed jobs immediately. A signal sent by a SQL function is stored in its job as plain JSON,
        // without the application's codec, which may be meant to encrypt it.
        keepMs: 0,
        keepDeadMs: options.keepMs,
        whenPoisoned: 'skip',
      }),
    );
  const onDrain = {
    handleEvent(): void {
      draining.abort();
      void stopServingLines().catch(() => {});
      void wakers.stop();
    },
  };
  if (context.shutdown.draining.aborted) onDrain.handleEvent();
  else onAbort(context.shutdown.draining, onDrain);
  const stop = async (): Promise<void> => {
    offAbort(context.shutdown.draining, onDrain);
    draining.abort();
    await Promise.all([stopServingLines(), wakers.stop(), ...workers.map((worker) => worker.stop())]);
    cache.clear();
  };
  const stopWhenEmpty: QueueWorker['stopWhenEmpty'] = async (emptyOptions) => {
    try {
      // The queue of runs can be empty while runs still wait for the rate or concurrency limit of a step. `lines` wakes
      // those runs. So alternate between draining the queue and serving `lines`, until neither has work.
      const alternates = emptyOptions?.includeDelayed !== true;
      if (alternates) await Promise.all([stopServingLines(), wakers.catchUp()]);
      // The worker of the signal queue is drained first, because its signals wake runs.
      for (const worker of workers.toReversed()) await worker.stopWhenEmpty(emptyOptions);
      while (alternates && (await lines.serveOnce({ ttlMs, pollMs }, ([workflow]) => workflow === name))) {
        if (draining.signal.aborted) break;
        workers[0] = workOnRuns();
        await workers[0].stopWhenEmpty(emptyOptions);
      }
    } finally {
      await stop();
    }
  };
  return { stopping: draining.signal, stop, stopWhenEmpty, [Symbol.asyncDispose]: stop };
}
