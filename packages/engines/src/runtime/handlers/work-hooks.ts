/** Calls the coordinator's options `context`, `around` and `onFailed`. Get it from `context.hooks`. */

import { fieldOf, isPlain, reasonOf } from '@quorate/patterns/base';
import { PendingSet } from '../async/pending-set.ts';
import { promiseOf } from '../async/promise-of.ts';
import { EngineError, invalid, shown } from '../errors/engine-error.ts';
import { withoutAsyncContext } from '../process/async-context.ts';
import type { Shutdown } from '../shutdown.ts';
import { boundOption } from '../validation/arguments.ts';
import { EncodedValue } from '../values/codec.ts';
import type { Values } from '../values/values.ts';
import type { Warnings, WorkFields } from '../warnings.ts';
import { CALLER, type Caller, NO_CALLER, type OnBehalf } from './caller.ts';
import type { FailedWork, Work, WorkContext, WorkOptions } from './work.ts';

/** It is stored with every job and event, and the options of a job must have room for its errors too. */
const CONTEXT_MAX_BYTES = 4096;

/** A {@link Work} with its contexts as they are stored. */
export interface StoredWork extends Omit<Work, 'context' | 'items'> {
  readonly context: string | undefined;
  readonly items?: readonly { readonly id: string; readonly context: string | undefined }[] | undefined;
}

interface Services {
  readonly values: Values;
  readonly warnings: Warnings;
  readonly shutdown: Shutdown;
}

const ignore = (): void => {};

export class WorkHooks {
  readonly #services: Services;
  readonly #context: WorkOptions['context'];
  readonly #around: WorkOptions['around'];
  readonly #onFailed: WorkOptions['onFailed'];
  readonly #reports = new PendingSet<object>();

  constructor(options: WorkOptions, services: Services) {
    this.#services = services;
    this.#context = boundOption(options, 'context');
    this.#around = boundOption(options, 'around');
    this.#onFailed = boundOption(options, 'onFailed');
    if (this.#onFailed !== undefined)
      services.shutdown.join({ flush: () => (this.#reports.size === 0 ? undefined : this.#reports.emptied()) });
  }

  get hasAround(): boolean {
    return this.#around !== undefined;
  }

  get hasOnFailed(): boolean {
    return this.#onFailed !== undefined;
  }

  /**
   * Returns the context of the current call as it is stored, or undefined if it has none. Call it before the first
   * `await`, because the application may change its values afterwards. Throws if `context` or the codec fails.
   */
  capture(values: Values = this.#services.values): string | undefined {
    if (this.#context === undefined) return undefined;
    let context: unknown;
    try {
      context = this.#context();
    } catch (cause) {
      const message = `the option context has thrown, so nothing was stored: ${reasonOf(cause)}`;
      throw new EngineError('refused', message, { reason: 'hook-failed', outcome: 'not-applied', cause });
    }
    if (context === undefined || context === null) return undefined;
    checkContext(context);
    if (isPlain(context) && Object.values(context).every((value) => value === undefined)) return undefined;
    return values.encode('the context', context, CONTEXT_MAX_BYTES);
  }

  /**
   * Returns the caller to store with new work: the one that the options name, or else the current one. An earlier
   * caller's context is encoded again, so that the copy does not depend on an earlier key. Throws like `capture`.
   */
  callerOf(options?: object): Caller {
    const earlier = (options as OnBehalf | undefined)?.[CALLER];
    if (earlier === undefined) {
      const context = this.capture();
      return context === undefined ? NO_CALLER : { context };
    }
    const { context, trace } = earlier;
    return { context: context && this.#services.values.reseal(context), trace };
  }

  /**
   * Calls `handler` at most once, inside the option `around`, and settles when both have. The handler's error comes
   * first, so that `around` cannot hide it. An error of `around` fails the attempt even after the handler has
   * succeeded, because `around` may have failed to commit the handler's writes.
   */
  async around<T>(stored: StoredWork, handler: () => T): Promise<Awaited<T>> {
    if (this.#around === undefined) return await handler();
    const work = this.#decoded(stored);
    let result: Promise<Awaited<T>> | undefined;
    let hasEnded = false;
    const next = (): Promise<unknown> => {
      if (result !== undefined || hasEnded) return this.#refuseNext(work, hasEnded && result === undefined);
      result = promiseOf(handler);
      // `around` may await something else before it looks at this promise.
      result.catch(ignore);
      return result;
    };
    try {
      await this.#around(work, next);
    } catch (cause) {
      hasEnded = true;
      await result;
      throw aroundFailure(work, `has thrown: ${reasonOf(cause)}`, cause);
    }
    hasEnded = true;
    if (result === undefined) throw aroundFailure(work, 'has returned without calling next(): return next()');
    return await result;
  }

  /** Describes failed work for `onFailed` and for warnings. Never throws: the failure may be that of the codec. */
  fieldsOf({ items: _items, ...stored }: StoredWork, state?: FailedWork['state']): WorkFields {
    const context = this.#services.values.inspect(stored.context) as WorkContext | undefined;
    const isReadable = context !== undefined && !(context instanceof EncodedValue);
    return { ...stored, context: isReadable ? context : {}, ...(state !== undefined && { state }) };
  }

  /** Calls the option `onFailed` without an async context. Never throws. `close()` waits for it. */
  failed(stored: Omit<StoredWork, 'items'>, state: FailedWork['state'], error: unknown): void {
    const onFailed = this.#onFailed;
    if (onFailed === undefined) return;
    const { warnings } = this.#services;
    const report = (): unknown => onFailed({ ...this.fieldsOf(stored), state, error });
    this.#reports.add(report);
    void withoutAsyncContext(promiseOf, report)
      .catch((problem: unknown) => {
        const message = `onFailed failed for ${subjectOf(stored)}: ${reasonOf(problem)}`;
        warnings.once('QUORATE_LISTENER', message, {
          key: `onFailed ${reasonOf(problem)}`,
          error: problem,
          work: this.fieldsOf(stored, state),
        });
      })
      .finally(() => this.#reports.delete(report));
  }

  /** Throws if the codec fails, because a handler must not run without its tenant. */
  #decoded(stored: StoredWork): Work {
    const { values } = this.#services;
    const decode = (text: string | undefined): WorkContext => (values.decode(text) ?? {}) as WorkContext;
    const work = { ...stored, context: decode(stored.context) } as Work;
    if (stored.items === undefined) return work;
    return { ...work, items: stored.items.map(({ id, context }) => ({ id, context: decode(context) })) };
  }

  #refuseNext(work: Work, isLate: boolean): Promise<never> {
    const problem = isLate ? 'after it had returned: return the promise of next()' : 'twice: use attemptsMax to retry';
    const error = invalid(`the handler was not called, because the option around has called next() ${problem}`);
    this.#services.warnings.once('QUORATE_LISTENER', `${subjectOf(work)}: ${error.message}`, { key: error.message });
    const refusal = Promise.reject(error);
    refusal.catch(ignore);
    return refusal;
  }
}

function checkContext(context: NonNullable<unknown>): void {
  if (typeof fieldOf(context, 'then') === 'function') {
    // An async function's rejection would otherwise end the process.
    if (context instanceof Promise) context.catch(ignore);
    throw invalid('the option context must return its values synchronously, not a Promise');
  }
  if (Object.prototype.toString.call(context) === '[object Object]') return;
  const kind = typeof context === 'object' ? Object.prototype.toString.call(context).slice(8, -1) : typeof context;
  throw invalid(`the option context must return an object such as { tenant }, or undefined, not ${shown(kind)}`);
}

const subjectOf = ({ kind, name, id }: Pick<Work, 'kind' | 'name' | 'id'>): string => `${id} of ${kind} ${name}`;

/** It has the outcome `unknown` and can be retried, whatever its cause says, because that is no verdict on the work. */
function aroundFailure({ kind, name }: Work, problem: string, cause?: unknown): EngineError {
  const retryAfterMs = fieldOf(cause, 'retryAfterMs');
  return new EngineError('refused', `for ${kind} ${name}, the option around ${problem}`, {
    reason: 'hook-failed',
    outcome: 'unknown',
    cause,
    ...(typeof retryAfterMs === 'number' && { retryAfterMs }),
  });
}
