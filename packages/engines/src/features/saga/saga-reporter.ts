import { reasonOf } from '@quorate/patterns/base';
import type { SagaCall, SagaDirection, SagaRecord } from '@quorate/patterns/transactions';
import type { Context } from '../../runtime/context.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import type { StoredWork } from '../../runtime/handlers/work-hooks.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { watchForStall } from '../../runtime/tracing/stalls.ts';
import type { WorkFields } from '../../runtime/warnings.ts';

const STEP = new Operation('saga.step');

/** The default of `warnAfterMs`. */
export const STEP_STALL_MS = 600_000;

/** A step is reported when this many consecutive attempts have ended without an outcome. One can have any cause. */
const CRASHES_REPORTED = 2;

export const CRASHED = 'the process running it exited, or was disconnected or blocked for longer than ttlMs';

interface Stuck {
  readonly step: string;
  readonly direction: SagaDirection;
  readonly why: string;
  readonly errorDetails?: ErrorDetails | undefined;
}

/** The number of attempts at the end of a journal that have no outcome. */
export function unfinishedAttempts(entries: readonly { readonly kind: string }[]): number {
  return entries.length - 1 - entries.findLastIndex(({ kind }) => kind !== 'started');
}

/**
 * Reports the problems of one saga definition as warnings, and to metrics and traces. One cause can affect any number
 * of sagas, so each is reported for the first saga only.
 */
export class SagaReporter {
  readonly #context: Context<unknown>;
  readonly #name: string;
  readonly #stallMs: number;
  /** The number of stalled attempts of each step. */
  readonly #stalled = new Map<string, number>();

  constructor(context: Context<unknown>, name: string, stallMs: number = STEP_STALL_MS) {
    this.#context = context;
    this.#name = name;
    this.#stallMs = stallMs;
  }

  /** Traces one attempt of a step or compensation, and reports it if it stalls. */
  async observe<T>(
    id: string,
    step: string,
    direction: SagaDirection,
    call: SagaCall,
    attempt: () => Promise<T>,
  ): Promise<T> {
    const { env, backend } = this.#context;
    const details = { engine: backend.name, name: this.#name, step, direction, key: call.key };
    const onStall = () => this.#onStall(id, describe(step, direction));
    const stall = watchForStall(env, { kind: 'saga.stall', call: details, afterMs: this.#stallMs, onStall });
    try {
      return await (STEP.isObserved ? STEP.trace({ ...details, attempt: call.attempt }, attempt) : attempt());
    } finally {
      stall[Symbol.dispose]();
    }
  }

  #onStall(id: string, step: string): () => void {
    const count = (change: number): unknown => this.#stalled.set(step, (this.#stalled.get(step) ?? 0) + change);
    if (!this.#stalled.get(step)) {
      const message = `${step} of saga ${id} of ${this.#name} has been running for ${Math.round(this.#stallMs / 1000)} s: set timeouts on its calls, or raise warnAfterMs if this is normal`;
      this.#context.warnings.emit('QUORATE_SAGA', message + OTHERS);
    }
    count(1);
    return () => void count(-1);
  }

  /** If a journal that was taken over ends in an attempt without an outcome, counts it on behalf of its process. */
  takenOver(id: string, keyPrefix: string, entries: readonly SagaRecord<unknown, unknown>[]): void {
    const last = entries.at(-1);
    if (last?.kind !== 'started') return;
    const { step, direction, attempt } = last;
    if (STEP.isObserved) {
      const key = `${keyPrefix}/${step}/${direction}/${attempt}`;
      const call = { engine: this.#context.backend.name, name: this.#name, step, direction, key, attempt };
      STEP.begin(call)(new Error(CRASHED));
    }
    const crashes = unfinishedAttempts(entries);
    if (crashes < CRASHES_REPORTED) return;
    const what = describe(step, direction);
    const message = `the last ${crashes} attempts of ${what} of saga ${id} of ${this.#name} have no result: ${CRASHED}`;
    this.#warnOnce(`crashed ${what}`, message);
  }

  /** For a saga that was taken over, and so may have no caller to receive that result. */
  stuck(id: string, { step, direction, why, errorDetails }: Stuck, work: StoredWork | undefined): void {
    const what = describe(step, direction);
    this.#warnOnce(
      `stuck ${what}`,
      `saga ${id} of ${this.#name} is stuck at ${what}, and waits for retry(): ${why}`,
      errorDetails,
      work && this.#context.hooks.fieldsOf(work, 'stuck'),
    );
  }

  cannotContinue(id: string, error: unknown): void {
    this.#warnOnce(reasonOf(error), `saga ${id} of ${this.#name} cannot continue: ${reasonOf(error)}`, error);
  }

  unknownSteps({ stepList, message }: Error & { readonly stepList: string }): void {
    this.#warnOnce(stepList, message);
  }

  #warnOnce(key: string, message: string, error?: unknown, work?: WorkFields): void {
    this.#context.warnings.once('QUORATE_SAGA', message + OTHERS, { key, scope: this, error, work });
  }
}

const OTHERS = '; openSagas() lists any others';

const describe = (step: string, direction: SagaDirection): string =>
  direction === 'forward' ? `step ${step}` : `the compensation of step ${step}`;
