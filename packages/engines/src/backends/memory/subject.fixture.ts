import type { Env } from '@quorate/env';
import { WallTime } from '@quorate/patterns/base';
import { type EngineClient, type EngineSubject, PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Backend } from '../../ports/backend.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { MemoryBackend } from './index.ts';

/** The memory backend as a server that clients reach over links. `seen` wraps one client's view of it. */
export class MemorySubject implements EngineSubject {
  readonly env: Env;
  readonly ttlMs: number;
  readonly #engine: MemoryBackend;
  readonly #seen: (engine: MemoryBackend, env: EngineEnv) => Backend;

  constructor(
    env: Env,
    seen: (engine: MemoryBackend, env: EngineEnv) => Backend = (engine) => engine,
    { server = env, ttlMs = 300 }: { readonly server?: Env; readonly ttlMs?: number } = {},
  ) {
    this.env = env;
    this.#engine = new MemoryBackend(server);
    this.ttlMs = ttlMs;
    this.#seen = seen;
  }

  readonly restart = { leases: 'forgotten' as const, now: async () => this.#engine.leases.forget() };

  async open({ wallAheadMs = 0 } = {}): Promise<EngineClient> {
    const { clock } = this.env;
    const wall = (): WallTime => WallTime.of(clock.wall() + wallAheadMs);
    const env = { ...this.env, clock: { monotonic: () => clock.monotonic(), wall } };
    const link = new PortLink();
    const shared = new Coordinator<unknown>(link.before(this.#seen(this.#engine, env)), env);
    return { shared, link, close: async () => {} };
  }
}
