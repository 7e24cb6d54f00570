import type { Env } from '@quorate/env';
import type { SimNode } from '@quorate/sim/world';
import type { Backend } from '../../ports/backend.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { lostWakeups } from './lost-wakeups.fixture.ts';
import type { MemoryBackend } from './memory-engine.ts';

/** A simulated link that delays requests and responses, and loses some. */
export class LossyLink {
  readonly #env: Env;
  readonly #server: SimNode;
  readonly #isLost: () => boolean;
  readonly #delayMs: () => number;

  constructor(env: Env, server: SimNode, isLost: () => boolean, delayMs: () => number) {
    this.#env = env;
    this.#server = server;
    this.#isLost = isLost;
    this.#delayMs = delayMs;
  }

  async ask<T>(call: () => Promise<T>): Promise<T> {
    const broken = async (): Promise<never> => {
      await sleep(this.#env, 20);
      throw new EngineError('unavailable', 'the connection broke');
    };
    if (this.#isLost()) return broken();
    await sleep(this.#server.env, this.#delayMs());
    const answer = await call().then(
      (value) => ({ value }),
      (error: unknown) => ({ error }),
    );
    if (this.#isLost()) return broken();
    await sleep(this.#env, this.#delayMs());
    if ('error' in answer) throw answer.error;
    return answer.value;
  }

  /**
   * Returns the backend as seen through this link, without notifications. `taken` is called for each lease that the
   * server grants.
   */
  before(engine: MemoryBackend, taken: (token: bigint) => void = () => {}): Backend {
    const { name, guarantees, leases } = engine;
    const ports = {
      name,
      guarantees,
      records: this.#through(engine.records),
      logs: this.#through(engine.logs),
      meters: this.#through(engine.meters),
      outboxes: this.#through(engine.outboxes),
      queues: this.#through(engine.queues),
      streams: this.#through(engine.streams),
      actors: this.#through(engine.actors),
      now: () => this.ask(() => engine.now()),
      leases: {
        acquire: (request) =>
          this.ask(async () => {
            const answer = await leases.acquire(request);
            if (answer.kind === 'taken') taken(answer.token);
            return answer;
          }),
        renew: (name, token, ttlMs) => this.ask(() => leases.renew(name, token, ttlMs)),
        release: (...parameters) => this.ask(() => leases.release(...parameters)),
        held: (prefix) => this.ask(() => leases.held(prefix)),
      },
    } satisfies Backend & Pick<MemoryBackend, 'outboxes'>;
    return ports;
  }

  #through<Port extends object>(port: Port): Port {
    return new Proxy(port, {
      get: (_target, name) => {
        const method = Reflect.get(port, name) as unknown;
        if (typeof method !== 'function') return method;
        if (name === 'wakeups') return lostWakeups;
        if (name === 'watch' || name === 'endings') return undefined;
        return (...parameters: unknown[]) => this.ask(() => method.apply(port, parameters));
      },
    });
  }
}
