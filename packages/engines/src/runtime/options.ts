import type { EngineEnv } from './async/time.ts';
import { invalid, shown } from './errors/engine-error.ts';
import type { WorkOptions } from './handlers/work.ts';
import { checkFunction, type Names } from './validation/arguments.ts';
import type { Codec } from './values/codec.ts';
import type { WarningOptions } from './warnings.ts';

/** Options that every coordinator accepts, whatever its backend. */
export interface CoordinatorOptions extends WarningOptions, WorkOptions {
  /**
   * Whether to handle SIGTERM while locks are held, if the program has no handler of its own. Holders then get two
   * seconds to stop and release before the process ends. A process that has started actors also handles SIGINT.
   * Default true.
   *
   * It has no effect in worker threads, with a custom `env`, or with two copies of Quorate in one process.
   */
  readonly handleSignals?: boolean | undefined;
  /** Encodes every stored value of the application, for example to encrypt it. Earlier values can still be read. */
  readonly codec?: Codec | undefined;
  /**
   * Whether it may store values without a codec, although another coordinator has used one there. Default false.
   *
   * Without it, such writes reject with the reason `codec-required`. Locks and service registrations still work.
   */
  readonly unencoded?: boolean | undefined;
  /**
   * Whether a second declaration of a cron job, worker, consumer, relay, saga, cache or actor type replaces the first.
   * Otherwise one that differs is refused. For development servers that reload code. Default false.
   */
  readonly hotReload?: boolean | undefined;
  /** Whether this process records the history of queues, workflows and streams that `stats()` returns. Default true. */
  readonly stats?: boolean | undefined;
}

/** The options that all backend functions have in common. */
export interface BackendOptions extends CoordinatorOptions {
  /** Clock, timers and random source, for simulations and tests. Defaults to those of the process. */
  readonly env?: EngineEnv;
}

export const COORDINATOR_OPTIONS: Names<CoordinatorOptions> = {
  logger: true,
  onWarning: true,
  handleSignals: true,
  hotReload: true,
  stats: true,
  codec: true,
  unencoded: true,
  context: true,
  around: true,
  onFailed: true,
};
export const BACKEND_OPTIONS: Names<BackendOptions> = { env: true, ...COORDINATOR_OPTIONS };

export function checkCoordinatorOptions(options: CoordinatorOptions): void {
  const { logger, codec } = options;
  if (codec !== undefined) {
    checkFunction('codec.encode', codec?.encode);
    checkFunction('codec.decode', codec.decode);
  }
  if (codec !== undefined && options.unencoded === true) throw invalid('set either codec or unencoded, not both');
  if (logger !== undefined) checkFunction('logger.warn', logger?.warn);
  for (const name of ['onWarning', 'context', 'around', 'onFailed'] as const)
    if (options[name] !== undefined) checkFunction(name, options[name]);
  for (const name of ['handleSignals', 'hotReload', 'stats', 'unencoded'] as const)
    if (options[name] !== undefined && typeof options[name] !== 'boolean')
      throw invalid(`${name} must be true or false, not ${shown(options[name])}`);
}
