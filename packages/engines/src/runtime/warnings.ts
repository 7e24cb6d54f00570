/** Reports problems that no caller would otherwise see. Every warning of this package goes through this class. */
import { callListener, withoutControls } from '@quorate/patterns/base';
import { type ErrorDetails, errorDetailsOf, formatErrorDetails } from './errors/error-details.ts';
import type { FailedWork } from './handlers/work.ts';
import { withoutAsyncContext } from './process/async-context.ts';
import { stateOf } from './process/shared-state.ts';

/** The category of a {@link Warning}. More values may be added. */
export type WarningCode = `QUORATE_${string}`;

/** The fields that `onFailed` receives, without the error. An attempt that will be retried has no `state`. */
export type WorkFields = Omit<FailedWork, 'error' | 'state'> & Partial<Pick<FailedWork, 'state'>>;

/**
 * A problem that no caller sees, such as an outage, a failed job or a risky configuration. A warning about failed work
 * also has the fields that `onFailed` receives, such as `kind`, `name`, `id` and `context`.
 */
export interface Warning extends Partial<Omit<FailedWork, 'error'>> {
  /** The stable category, such as `QUORATE_UNAVAILABLE`. */
  readonly code: WarningCode;
  /** What happened, and what to do. The wording may change. */
  readonly message: string;
  /** The class name, stack and causes of the error, if the warning reports one. */
  readonly errorDetails?: ErrorDetails;
}

/** A logger in the style of pino. `console` also fits. */
export interface Logger {
  /** Logs a warning with structured fields. */
  warn(fields: object, message: string): void;
}

/** Where warnings go. If neither option is set, they go to `process.emitWarning()`. */
export interface WarningOptions {
  /** Receives each warning as `logger.warn(fields, message)`, with the other fields of {@link Warning}. */
  readonly logger?: Logger | undefined;
  /** Called with each warning, in addition to `logger`. */
  readonly onWarning?: ((warning: Warning) => void) | undefined;
}

/** The keys that have been reported for one scope. The oldest are dropped, and may then be reported again. */
class Reported extends Set<string> {}

const REPORTED_MAX = 1000;

/** Lets a recurring problem be reported again after an interval. */
export class WarningThrottle {
  readonly #clock: { monotonic(): number };
  readonly #intervalMs: number;
  readonly #reportedAt = new Map<string, number>();

  constructor(clock: { monotonic(): number }, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /** Returns true at most once per interval for each `topic`. */
  isDue(topic: string): boolean {
    const now = this.#clock.monotonic();
    if (now - (this.#reportedAt.get(topic) ?? Number.NEGATIVE_INFINITY) < this.#intervalMs) return false;
    if (this.#reportedAt.size >= REPORTED_MAX) this.#reportedAt.clear();
    this.#reportedAt.set(topic, now);
    return true;
  }
}

export class Warnings {
  readonly #options: WarningOptions;

  constructor(options: WarningOptions = {}) {
    this.#options = options;
  }

  /**
   * Never throws: if the application's handler fails, the warning goes to the process instead.
   *
   * @param error The failure that the warning reports: a thrown value, or its `ErrorDetails`.
   * @param work The work that has failed, from `hooks.fieldsOf()`.
   */
  emit(code: WarningCode, text: string, error?: unknown, work?: WorkFields): void {
    const message = withoutControls(text);
    const options = this.#options;
    const errorDetails = error === undefined ? undefined : errorDetailsOf(error);
    const fields = { code, ...work, ...(errorDetails && { errorDetails }) };
    const toProcess = (): void =>
      globalThis.process?.emitWarning?.(message, {
        code,
        ...(errorDetails && { detail: formatErrorDetails(errorDetails, withoutControls) }),
      });
    if (options.logger === undefined && options.onWarning === undefined) return toProcess();
    // The current context may be that of a request which has nothing to do with the warning.
    withoutAsyncContext(() => {
      callListener(() => options.logger?.warn({ ...fields }, message), toProcess);
      callListener(() => options.onWarning?.({ ...fields, message }), toProcess);
    });
  }

  /**
   * Emits a warning unless one with the same `key` was emitted for `scope`.
   *
   * @param scope The object that the warning is about, such as the application's pool, which several coordinators may
   * share. Pass `globalThis` for once per process.
   */
  once(code: WarningCode, message: string, { key = message, scope = this, error, work }: OnceScope = {}): void {
    const reported = stateOf(scope, Reported);
    if (reported.has(key)) return;
    if (reported.size >= REPORTED_MAX) reported.delete(reported.values().next().value!);
    reported.add(key);
    this.emit(code, message, error, work);
  }
}

interface OnceScope {
  readonly key?: string;
  readonly scope?: object;
  readonly error?: unknown;
  readonly work?: WorkFields | undefined;
}
