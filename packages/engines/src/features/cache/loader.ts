/** Calls the application's loader, with a timeout. */
import { offAbort, onAbort } from '@quorate/patterns/base';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { awaitOutcome } from '../../runtime/handlers/outcome.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { storedCopy } from '../../runtime/values/format.ts';
import { resultMaxBytes } from '../../runtime/values/size.ts';
import type { CacheLoader } from './options.ts';
import type { CacheSettings } from './settings.ts';

const FILL = new Operation('cache.fill');
/** Passing a failure on takes a moment. A caller that arrives during it gets that failure like the others. */
const FAILURE_GRACE_MS = 500;

/** A key, and the loader of the call that wants its value. */
export interface Source<V> {
  readonly key: string;
  readonly load: CacheLoader<V>;
}

export interface Loaded<V> {
  readonly value: V;
  /** By the monotonic clock. At most the deadline, because a paused process may see the value before the timeout. */
  readonly loadedAt: number;
  readonly ageMs: number;
}

export class Loader<V> {
  readonly #context: Context<unknown>;
  readonly #settings: CacheSettings;

  constructor(context: Context<unknown>, settings: CacheSettings) {
    this.#context = context;
    this.#settings = settings;
  }

  /**
   * Returns the value in the form that other instances will read.
   *
   * @param onClose Called if the coordinator closes meanwhile. A load that starts after that is not aborted, because it
   * serves work that is being finished.
   */
  async load(source: Source<V>, onClose?: () => void): Promise<Loaded<V>> {
    const { key } = source;
    const { env, backend } = this.#context;
    const { name, loadMs } = this.#settings;
    const deadline = env.clock.monotonic() + loadMs;
    const load = (): Promise<V> => this.#withTimeout(source, onClose);
    try {
      const value = await (FILL.isObserved ? FILL.trace({ engine: backend.name, name, key }, load) : load());
      const now = env.clock.monotonic();
      return { value: this.#copyOf(key, value), loadedAt: Math.min(now, deadline), ageMs: Math.max(0, now - deadline) };
    } catch (error) {
      this.#deadlineOf(error).at = deadline;
      throw error;
    }
  }

  /** Whether `error` ended a load whose deadline had passed well before `time`, as happens after a process pause. */
  wasOverdueAt(error: unknown, time: number): boolean {
    return error !== undefined && (this.#deadlineOf(error).at ?? time) + FAILURE_GRACE_MS < time;
  }

  /** The error belongs to the application, so its deadline is kept outside it. */
  #deadlineOf(error: unknown): { at?: number } {
    return stateOf(Object(error), Loader, () => ({}));
  }

  #copyOf(key: string, value: V): V {
    const maxBytes = resultMaxBytes(this.#context.memory);
    return storedCopy(`the value loaded for ${key}`, value, { maxBytes, dropsMethods: true }) as V;
  }

  async #withTimeout({ key, load: loader }: Source<V>, onClose: (() => void) | undefined): Promise<V> {
    const { env, shutdown } = this.#context;
    const { name, loadMs } = this.#settings;
    const controller = new AbortController();
    const close = {
      handleEvent(): void {
        onClose?.();
        controller.abort(shutdown.closing.reason);
      },
    };
    if (!shutdown.closing.aborted) onAbort(shutdown.closing, close);
    try {
      const load = async (): Promise<V> =>
        awaitOutcome(env, 'the loader', await loader(key, { signal: controller.signal }));
      return await withTimeout(env, loadMs, `loading ${key} for cache ${name}`, load, 'the loader exceeded loadMs');
    } catch (error) {
      controller.abort();
      throw error;
    } finally {
      offAbort(shutdown.closing, close);
    }
  }
}
