/** The application's `load`, within its time. */
import { offAbort, onAbort } from '@quorate/patterns/base';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import type { CacheLoader } from './options.ts';

const FILL = new Operation('cache.fill');
const TELLING_MS = 500;

export interface Fetched<V> {
  readonly value: V;
  /** Monotonic. No later than its time was up: a process that stood still may hear of the value before it hears of that. */
  readonly fetchedAt: number;
  readonly ageMs: number;
}

export class Source<V> {
  readonly #context: Context<unknown>;
  readonly #name: string;
  readonly #load: CacheLoader<V>;
  readonly #loadMs: number;
  /** By the errors of loads. */
  readonly #deadlines = new WeakMap<object, number>();

  constructor(context: Context<unknown>, name: string, load: CacheLoader<V>, loadMs: number) {
    this.#context = context;
    this.#name = name;
    this.#load = load;
    this.#loadMs = loadMs;
  }

  /** `onClose`: when everything is closed meanwhile. What is asked for after that is fetched without the engine, for those who finish their work. */
  async ask(key: string, onClose?: () => void): Promise<Fetched<V>> {
    const { env, backend } = this.#context;
    const deadline = env.clock.monotonic() + this.#loadMs;
    const ask = (): Promise<V> => this.#inTime(key, onClose);
    try {
      const value = await (FILL.isObserved ? FILL.trace({ engine: backend.name, name: this.#name, key }, ask) : ask());
      const now = env.clock.monotonic();
      return { value, fetchedAt: Math.min(now, deadline), ageMs: Math.max(0, now - deadline) };
    } catch (error) {
      this.#deadlines.set(Object(error), deadline);
      throw error;
    }
  }

  /** Whether that is the error of a load whose time was up well before then: who comes just as that is told gets it like all others. */
  wasOver(error: unknown, at: number): boolean {
    return (this.#deadlines.get(error as object) ?? at) + TELLING_MS < at;
  }

  async #inTime(key: string, onClose: (() => void) | undefined): Promise<V> {
    const { env, shutdown } = this.#context;
    const controller = new AbortController();
    const close = {
      handleEvent(): void {
        onClose?.();
        controller.abort(shutdown.closing.reason);
      },
    };
    if (!shutdown.closing.aborted) onAbort(shutdown.closing, close);
    try {
      const load = async (): Promise<V> => this.#load(key, { signal: controller.signal });
      return await withTimeout(
        env,
        this.#loadMs,
        `loading ${key} for cache ${this.#name}`,
        load,
        'the loader exceeded loadMs',
      );
    } catch (error) {
      controller.abort();
      throw error;
    } finally {
      offAbort(shutdown.closing, close);
    }
  }
}
