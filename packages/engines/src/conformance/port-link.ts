import type { Backend } from '../ports/backend.ts';
import { Notifier } from '../runtime/async/notifier.ts';
import { EngineError } from '../runtime/errors/engine-error.ts';
import { LOCAL_METHODS } from '../runtime/intercept.ts';
import type { Link, LinkMode } from './subject.ts';

/** Injects faults between a coordinator and a backend in the same process, without a network. */
export class PortLink implements Link {
  readonly #notifier = new Notifier();
  #mode: LinkMode = 'pass';

  /** Switches the fault mode. */
  set(mode: LinkMode): void {
    this.#mode = mode;
    this.#notifier.notify('mode');
  }

  /** Returns a backend whose calls pass through this link. */
  before<Tx>(engine: Backend<Tx>): Backend<Tx> {
    const { leases, records, logs, meters, outboxes, queues } = engine;
    const through = <Port extends object>(port: Port): Port => this.#through(port);
    return {
      ...engine,
      name: engine.name,
      guarantees: engine.guarantees,
      leases: through(leases),
      records: through(records),
      logs: through(logs),
      ...(meters && { meters: through(meters) }),
      ...(outboxes && { outboxes: through(outboxes) }),
      ...(queues && { queues: through(queues) }),
      ...(engine.kv && { kv: engine.kv.bind(engine) }),
      ...(engine.now && { now: () => this.#ask(() => engine.now!()) }),
    };
  }

  #through<Port extends object>(port: Port): Port {
    return new Proxy(port, {
      get: (_target, name) => {
        const method = Reflect.get(port, name) as unknown;
        if (typeof method !== 'function') return method;
        // Its claims would bypass the link.
        if (name === 'claimWaiter') return undefined;
        if (name === 'released' || name === 'watch' || name === 'wakeups' || name === 'endings' || name === 'outputs')
          return (what: string, signal: AbortSignal, ...more: unknown[]) =>
            this.#follow(method.call(port, what, signal, ...more), signal, name === 'watch');
        if (LOCAL_METHODS.includes(name)) return method.bind(port);
        return (...parameters: unknown[]) => this.#ask(() => method.apply(port, parameters));
      },
    });
  }

  async #ask<T>(call: () => Promise<T>): Promise<T> {
    await this.#open();
    if (this.#mode === 'cut')
      throw new EngineError('unavailable', 'the link is disconnected', { outcome: 'not-applied' });
    const isLost = this.#mode === 'swallow';
    if (isLost) this.set('pass');
    const answer = await call();
    if (isLost) throw new EngineError('unavailable', 'the link failed before the response arrived');
    await this.#open();
    return answer;
  }

  /** Waits while the mode is `hold`. If `reconnects` is set, also waits while it is `cut`. */
  async #open(reconnects = false): Promise<void> {
    const isShut = (): boolean => this.#mode === 'hold' || (reconnects && this.#mode === 'cut');
    if (!isShut()) return;
    const controller = new AbortController();
    for await (const _ of this.#notifier.listen('mode', controller.signal)) if (!isShut()) break;
  }

  /**
   * Forwards a stream of notifications. A `cut` ends the stream, unless `reconnects` is set: then it resumes where it
   * left off.
   */
  async *#follow<T>(source: AsyncIterable<T>, signal: AbortSignal, reconnects: boolean): AsyncGenerator<T, void> {
    for await (const each of source) {
      await this.#open(reconnects);
      if (signal.aborted || this.#mode === 'cut') return;
      yield each;
    }
  }
}
