import type { Backend, Guarantees } from '../ports/backend.ts';
import { type Capability, capabilitiesOf } from '../ports/capabilities.ts';
import type { EngineEnv } from '../runtime/async/time.ts';
import { Context } from '../runtime/context.ts';
import type { CoordinatorOptions } from '../runtime/options.ts';
import { Startup } from '../runtime/startup.ts';
import { checkFrom } from '../runtime/validation/arguments.ts';
import type { CloseOptions } from './close-options.ts';

/** The part of the coordinator that owns the backend and the shared state, from `prepare()` to `close()`. */
export abstract class CoordinatorLifecycle<Tx> implements AsyncDisposable {
  /** The underlying backend, for low-level access. */
  readonly backend: Backend<Tx>;
  readonly #context: Context<Tx>;
  readonly #own: Disposable | undefined;

  /**
   * Creates a coordinator for a custom backend.
   *
   * @param env The clock, timers and random source, such as the result of `createNodeEnv()`.
   * @param own A resource to dispose of when the coordinator is closed.
   */
  constructor(backend: Backend<Tx>, env: EngineEnv, own?: Disposable, options?: CoordinatorOptions) {
    this.backend = backend;
    this.#context = new Context(this.backend, env, options);
    this.#own = own;
  }

  /** What the backend guarantees about fencing, failover and fairness. */
  get guarantees(): Guarantees {
    return this.backend.guarantees;
  }

  /** The optional features that the backend supports. */
  get capabilities(): readonly Capability[] {
    return capabilitiesOf(this.backend);
  }

  /** The SQL that `prepare()` runs, for use with your own migration tool. Empty if the backend needs no schema. */
  get migration(): string {
    return this.backend.migration ?? '';
  }

  /** @internal */
  get context(): Context<Tx> {
    return this.#context;
  }

  /** Creates missing tables or other resources. Idempotent: call it on deployment or on every start. */
  async prepare(): Promise<void> {
    await this.#context.state(Startup).run('prepare()', () => this.#context.prepare());
  }

  /**
   * Shuts down gracefully, for example on SIGTERM. Waiting calls reject with `closed`, and the signals of lock holders
   * abort. Locks still held after `timeoutMs` are released, which may take up to 5 more seconds. During an outage, or
   * with a very short timeout, leases and registrations may be left to expire.
   *
   * Your own database client stays open. Do not await `close()` inside a job or a delivery, because it waits for them.
   * A second call does not shorten the `jobsMs` and `requestsMs` of the first.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const { timeoutMs = 10_000, requestsMs = 0, jobsMs = 0 } = options;
    checkFrom('timeoutMs', timeoutMs, 0);
    checkFrom('requestsMs', requestsMs, 0);
    checkFrom('jobsMs', jobsMs, 0);
    await this.#context.shutdown.close(timeoutMs, { requestsMs, jobsMs });
    this.backend.disconnect?.();
    this.#own?.[Symbol.dispose]();
  }

  /**
   * Settles when the grace periods of `close` have ended.
   * @internal
   */
  protected get grace(): Promise<unknown> | undefined {
    return this.#context.shutdown.drained;
  }

  /** Calls `close()` with the default options. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
