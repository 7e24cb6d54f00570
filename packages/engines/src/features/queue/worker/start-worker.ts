/** Starts a worker, after checking that the backend supports its settings. */
import { OwnContext } from '@quorate/patterns/base';
import { expectUsable } from '../../../runtime/durability.ts';
import { EngineError, invalid } from '../../../runtime/errors/engine-error.ts';
import { outsideAll } from '../../../runtime/process/lock-scopes.ts';
import { stopOnAbort } from '../../../runtime/stop-signal.ts';
import { refuseReserved } from '../../../runtime/validation/reserved-names.ts';
import type { Companion } from '../../queue-jobs/companion-queues.ts';
import { withCompanions } from '../companions.ts';
import type { QueueWorkOptions } from '../options.ts';
import { sharedLimitsOf } from '../rate-limits.ts';
import type { WorkerConfig } from './attempt.ts';
import { type QueueWorker, Worker } from './worker.ts';

export type WorkerDefinition<Tx> = Omit<WorkerConfig<Tx>, 'asyncContext'>;

/** @param companions Returns the internal queues that the worker also serves. */
export function startWorker<Tx, In, R>(
  config: WorkerDefinition<Tx>,
  options: QueueWorkOptions<In, R>,
  hasShards: boolean,
  companions: () => Companion[],
): QueueWorker {
  const { context, name, handler, settings, isOwnHandler } = config;
  if (!isOwnHandler) refuseReserved('queue', name);
  for (const option of ['keyRateLimit', 'queueRateLimit'] as const)
    if (settings[option] !== undefined && context.backend.meters === undefined)
      throw new EngineError('unsupported', `${context.backend.name} does not support ${option}`);
  if (settings.queueConcurrentMax !== undefined && hasShards)
    throw invalid(`queue ${name} has shards, so it cannot enforce queueConcurrentMax`);
  context.shutdown.closing.throwIfAborted();
  expectUsable(context, 'queues');
  const begin = (): Worker<Tx> => outsideAll(() => new Worker({ ...config, asyncContext: new OwnContext() }));
  const declaration = {
    subject: `the worker of queue ${name}`,
    identity: [handler.run, ...sharedLimitsOf(settings)],
    advice: 'its workers need the same function object and limits, so stop the first, or use another queue',
  };
  // A workflow registers its workers itself, and serves its own companion queues.
  const isOfWorkflow = handler.kind === 'outcome' || name.startsWith('workflow-signals/');
  const beginAll = () => withCompanions(context, begin(), companions(), options);
  const worker = isOfWorkflow ? begin() : context.declarations.start(declaration, beginAll);
  return stopOnAbort(context, options.signal, worker);
}
