import { offAbort, onAbort } from '@quorate/patterns/base';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { quietWhenClosed } from '../../runtime/shutdown.ts';
import { checkFunction } from '../../runtime/validation/arguments.ts';
import { type Warnings, WarningThrottle } from '../../runtime/warnings.ts';
import type { AcquireOptions, Lock } from './lock.ts';
import type { LockHandle } from './lock-handle.ts';

/** The delay between two campaigns while the backend is unreachable. */
const RETRY_MS = 1000;
const WARNING_INTERVAL_MS = 60_000;

/** A leader election. The leader's fencing token serves as its term number. Create it with `shared.election()`. */
export class Election<Tx = never> {
  /** The name of the election and of its lock. */
  readonly name: string;
  readonly #lock: Lock<Tx>;
  readonly #env: EngineEnv;
  readonly #warnings: Warnings | undefined;

  /** @internal @param warnings If set, a denied permission is reported there and retried. Otherwise it rejects. */
  constructor(lock: Lock<Tx>, env: EngineEnv, warnings?: Warnings) {
    this.name = lock.name;
    this.#lock = lock;
    this.#env = env;
    this.#warnings = warnings;
  }

  /**
   * Campaigns for leadership, and runs `lead` when elected. If `lead` ends while this instance is still the leader, its
   * result is returned.
   *
   * If leadership is lost, `term.signal` aborts, and the instance campaigns again once `lead` has settled. Outages and
   * denied permissions are retried, and other errors reject. `options.signal` ends the campaign, or asks the leader to
   * stop.
   *
   * At `close()`, a waiting candidate rejects with `closed`, which never becomes an unhandled rejection.
   */
  run<T>(lead: (term: LockHandle<Tx>) => T | Promise<T>, options: AcquireOptions = {}): Promise<T> {
    return quietWhenClosed(this.#run(lead, options));
  }

  async #run<T>(lead: (term: LockHandle<Tx>) => T | Promise<T>, options: AcquireOptions): Promise<T> {
    checkFunction('lead', lead);
    const { signal } = options;
    const throttle = new WarningThrottle(this.#env.clock, WARNING_INTERVAL_MS);
    for (;;) {
      let end: 'not elected' | 'leading' | 'lost' = 'not elected';
      const serve = async (term: LockHandle<Tx>): Promise<T> => {
        // The signal may have aborted since the lock was acquired, in which case a listener would never fire.
        signal?.throwIfAborted();
        const stop = { handleEvent: () => term.interrupt(signal?.reason) };
        onAbort(signal, stop);
        try {
          return await lead(term);
        } finally {
          offAbort(signal, stop);
          // `signal` may belong to another lock, whose loss is not a loss of this leadership.
          end = isLost(term.signal) && term.signal.reason !== signal?.reason ? 'lost' : 'leading';
        }
      };
      try {
        const led = await this.#lock.run(serve, options);
        if (!has(end, 'lost')) return led;
      } catch (error) {
        if (has(end, 'leading')) throw error;
        if (has(end, 'not elected')) {
          if (!(error instanceof EngineError)) throw error;
          const waitsForGrant = this.#warnings !== undefined && error.reason === 'permission-denied';
          // The lease may have expired before `serve` could start.
          if (!(waitsForGrant || error.retryable || error.code === 'lease-lost')) throw error;
          if (waitsForGrant && throttle.isDue(this.name))
            this.#warnings?.emit('QUORATE_LOCK', `election ${this.name} is waiting for a permission: ${error.message}`);
          await sleep(this.#env, RETRY_MS, signal);
        }
      }
    }
  }
}

/** False if the holder was only asked to stop. */
function isLost({ aborted, reason }: AbortSignal): boolean {
  return aborted && reason instanceof EngineError && reason.code === 'lease-lost';
}

/** Compares without narrowing, because the compiler does not see assignments in a callback. */
function has<T extends string>(value: T, expected: T): boolean {
  return value === expected;
}
