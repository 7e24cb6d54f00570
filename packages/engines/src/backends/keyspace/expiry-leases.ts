/**
 * The leases by which records end. Those that are to stay equally long, and come at about the same time, share one: a restart lets all leases end together, and etcd
 * syncs its disk for each while everything else waits.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { Keyspace } from './keyspace.ts';
import { leaseOf } from './keyspace-leases.ts';

/** Of etcd and of Quorate: 285 years. */
const SECONDS_MAX = 9_000_000_000;
/** For that part of its time a lease takes on further records: by so much the first stays longer. */
const OPEN_PART = 0.01;
/** They are deleted in one step. */
const RECORDS_MAX = 500;
const TIMES_MAX = 100;
const PATIENCE_MS = 5000;

interface Open {
  readonly id: bigint;
  readonly granted: Promise<unknown>;
  readonly until: number;
  records: number;
}

export class ExpiryLeases {
  readonly #keyspace: Keyspace;
  readonly #env: EngineEnv;
  /** By their seconds. */
  readonly #open = new LruMap<Open>(TIMES_MAX);

  constructor(keyspace: Keyspace, env: EngineEnv) {
    this.#keyspace = keyspace;
    this.#env = env;
  }

  /** One that ends no sooner than that. `id`: for a new one. */
  async ending(afterMs: number, id: bigint = leaseOf(randomId(this.#env))): Promise<bigint> {
    const seconds = Math.min(Math.ceil(afterMs / 1000), SECONDS_MAX);
    const now = this.#env.clock.monotonic();
    const open = this.#open.get(String(seconds));
    if (open !== undefined && now < open.until && open.records++ < RECORDS_MAX) {
      await open.granted;
      // So that it has its whole time by the server's clock: ours may have stood still.
      if ((await this.#keyspace.keepAlive(open.id, PATIENCE_MS)) >= seconds) return open.id;
    }
    const granted = this.#keyspace.grant(id, seconds);
    this.#open.set(String(seconds), {
      id,
      granted: granted.catch(() => {}),
      until: now + OPEN_PART * afterMs,
      records: 1,
    });
    await granted;
    return id;
  }
}
