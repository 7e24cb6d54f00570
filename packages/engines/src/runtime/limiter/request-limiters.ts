/** On a pool, all sagas together, all jobs, and all requests with keys ask no more than that gets through soon: renewals wait behind them. */
import { AT_A_TIME, Pace } from './concurrency-limiter.ts';
import type { Backend, PoolLimits } from '../../ports/backend.ts';
import type { EngineEnv } from '../async/time.ts';

/** While answers take less, more are asked for at a time: the client may pipeline, or other work may fill its queue. */
const QUICK_MS = 500;

type Asked = Pick<Backend, 'leases' | 'meters'>;
/** None waits for another: transactions may last. */
type Kind = 'saga' | 'step transaction' | 'job' | 'claim';

const known = new WeakMap<PoolLimits, Partial<Record<Kind, Pace>>>();

/** How many questions keep the pool of that engine busy, if it has one. */
export const roomOf = ({ meters, leases }: Asked): number | undefined => meters?.pool && leases.maxConcurrentAcquires;

/** Undefined without a pool. */
export function paceOfPool(env: EngineEnv, engine: Asked, kind: Kind): Pace | undefined {
  const [pool, room] = [engine.meters?.pool, roomOf(engine)];
  if (pool === undefined || room === undefined) return undefined;
  // A transaction must not wait while a connection is free: those before it may be waiting for it.
  const least = kind === 'step transaction' ? pool.connectionsMax : 0;
  if (least === undefined) return undefined;
  const all = known.get(pool) ?? {};
  known.set(pool, all);
  // A large pool may lead to a pooler that has few connections.
  all[kind] ??= new PoolPace(env, pool, Math.max(least, Math.min(room, AT_A_TIME)));
  return all[kind];
}

class PoolPace extends Pace {
  readonly #env: EngineEnv;
  readonly #pool: PoolLimits;
  readonly #room: number;

  constructor(env: EngineEnv, pool: PoolLimits, room: number) {
    super();
    this.#env = env;
    this.#pool = pool;
    this.#room = room;
    this.size = room;
  }

  override run<T>(ask: () => Promise<T>): Promise<T> {
    const { clock } = this.#env;
    return super.run(async () => {
      const since = clock.monotonic();
      let widens = false;
      try {
        const answer = await ask();
        widens = this.hasWaiters && clock.monotonic() - since < QUICK_MS;
        return answer;
      } finally {
        this.size = Math.max(this.#room, Math.min(this.size + (widens ? 0.5 : -1), this.#pool.maxInFlight?.() ?? 0));
      }
    });
  }
}
