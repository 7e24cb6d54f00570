import type { Coordinator, Instance, Instances } from '@quorate/engines';
import {
  boundary,
  type Context,
  checkCalls,
  guardedListener,
  pingRegistry,
  type StopOptions,
  sleepUnlessAborted,
} from '@quorate/engines/internal';
import { throws } from '@quorate/patterns/base';
import { instanceFromValue, instanceStatus } from '@quorate/patterns/discovery';
import type { MeshSettings } from '../options.ts';
import { LastKnown } from './last-known.ts';
import type { ListedInstance } from './listing.ts';

/** Options of `mesh.watch()`. */
export interface ServiceWatchOptions extends StopOptions {
  /** Receives all instances before `watch()` resolves, and after each change, at most ten times a second. */
  readonly onChange?: ((instances: readonly ListedInstance[]) => void) | undefined;
}

/** The minimum interval between notifications, which bounds the work that a flapping instance causes. */
const NOTIFY_INTERVAL_MS = 100;

/** A live list of the instances of a service, which outlasts outages of the registry. Create it with `mesh.watch()`. */
export class ServiceWatch implements Disposable {
  static {
    checkCalls(
      ServiceWatch,
      boundary<ServiceWatch>('watch', {
        close: throws(),
      }),
    );
  }

  /** The name of the service, in lower case. */
  readonly service: string;
  readonly #context: Context<unknown>;
  readonly #settings: MeshSettings;
  readonly #onChange: (instances: readonly ListedInstance[]) => void;
  readonly #known: LastKnown;
  readonly #closing = new AbortController();
  /** Aborts when `#known` has changes that have not been published. */
  #changed = new AbortController();
  #source: Instances<unknown> | undefined;
  #instances: readonly ListedInstance[] = [];

  /** Rejects if the registry cannot be read, so that an outage is never taken for an empty list. @internal */
  static async open(
    shared: Coordinator<unknown>,
    service: string,
    settings: MeshSettings,
    { onChange }: ServiceWatchOptions,
    onClose?: () => void,
  ): Promise<ServiceWatch> {
    const watch = new ServiceWatch(shared.context, service, settings, onChange);
    watch.#source = await shared.instances(service, { pollMs: settings.pollMs, onChange: (all) => watch.#update(all) });
    watch.#publish();
    void watch.#run().finally(onClose);
    return watch;
  }

  private constructor(
    context: Context<unknown>,
    service: string,
    settings: MeshSettings,
    onChange: ServiceWatchOptions['onChange'],
  ) {
    this.service = service;
    this.#context = context;
    this.#settings = settings;
    this.#onChange = guardedListener(context.warnings, `onChange of service ${service}`, onChange);
    this.#known = new LastKnown(settings.retainMs);
  }

  /** The current instances, whatever their status. Each change produces a new array. */
  get instances(): readonly ListedInstance[] {
    return this.#instances;
  }

  /** Stops watching. Idempotent. */
  close(): void {
    this.#closing.abort();
    this.#source?.close();
  }

  /** Calls `close()`. */
  [Symbol.dispose](): void {
    this.close();
  }

  #update(all: readonly Instance[]): void {
    const listed = all.flatMap(({ value }) => {
      const instance = instanceFromValue(value);
      return instance === undefined ? [] : [{ ...instance, status: instanceStatus(instance) }];
    });
    this.#known.update(listed, this.#context.env.clock.monotonic());
    this.#changed.abort();
  }

  async #run(): Promise<void> {
    const { env, shutdown } = this.#context;
    const ends = [this.#closing.signal, shutdown.closing];
    for (;;) {
      await sleepUnlessAborted(env, this.#settings.pollMs, this.#changed.signal, ...ends);
      if (ends.some(({ aborted }) => aborted)) return;
      if (this.#changed.signal.aborted) {
        this.#publish();
        await sleepUnlessAborted(env, NOTIFY_INTERVAL_MS, ...ends);
      } else if (this.#known.isRetaining) await this.#expireRetained();
    }
  }

  /** Retained instances expire only while the registry is reachable. */
  async #expireRetained(): Promise<void> {
    const { clock } = this.#context.env;
    if (!(await pingRegistry(this.#context, this.service))) this.#known.extend(clock.monotonic());
    else if (this.#known.expire(clock.monotonic())) this.#changed.abort();
  }

  #publish(): void {
    this.#changed = new AbortController();
    this.#instances = Object.freeze(this.#known.instances);
    this.#onChange(this.#instances);
  }
}
