/**
 * Records in a namespace that its application has a codec. A tool without the codec reads that record before it stores
 * a value, because it would store plain text.
 */
import type { Backend } from '../../ports/backend.ts';
import type { EngineEnv } from '../async/time.ts';
import { withTimeouts } from '../intercept.ts';
import { withoutAsyncContext } from '../process/async-context.ts';
import type { Shutdown } from '../shutdown.ts';
import type { Values } from './values.ts';

const KEY = 'values/codec';
const RETRY_MS = 10_000;

interface Runtime {
  readonly env: EngineEnv;
  readonly backend: Pick<Backend<unknown>, 'records'>;
  readonly shutdown: Shutdown;
  readonly values: Values;
}

export class CodecUse {
  readonly #context: Runtime;
  /** By the monotonic clock. Infinite while the record is being written, and once it exists. */
  #notBefore = Number.NEGATIVE_INFINITY;
  #reading: Promise<boolean> | undefined;

  constructor(context: Runtime) {
    this.#context = context;
  }

  /** Writes the record if this coordinator has a codec. */
  async record(): Promise<void> {
    const { env, backend, values } = this.#context;
    if (!values.hasCodec) return;
    const records = withTimeouts(env, backend.records);
    if ((await records.get(KEY)) === undefined) await records.put(KEY, new TextEncoder().encode('{"format":1}'), 0n);
    this.#notBefore = Number.POSITIVE_INFINITY;
  }

  /** Like `record`, in the background, for an application that does not call `prepare()`. */
  recordSoon(): void {
    if (this.#notBefore === Number.POSITIVE_INFINITY) return;
    const { env, shutdown, values } = this.#context;
    if (!values.hasCodec || env.clock.monotonic() < this.#notBefore || shutdown.closed.aborted) return;
    this.#notBefore = Number.POSITIVE_INFINITY;
    // The caller may be inside a synchronous transaction, which must end first.
    const recorded = withoutAsyncContext(() => Promise.resolve().then(() => this.record()));
    shutdown.track(recorded).catch(() => {
      this.#notBefore = env.clock.monotonic() + RETRY_MS;
    });
  }

  /** Whether any coordinator with a codec has used the namespace. Concurrent calls share a request, and keep their order. */
  isRecorded(timeoutMs: number): Promise<boolean> {
    const { env, backend } = this.#context;
    this.#reading ??= withTimeouts(env, backend.records, timeoutMs)
      .get(KEY)
      .then((record) => record !== undefined)
      .finally(() => {
        this.#reading = undefined;
      });
    return this.#reading;
  }
}
