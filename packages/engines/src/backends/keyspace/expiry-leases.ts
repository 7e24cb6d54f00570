/**
 * The leases that make records expire. Records with the same TTL that are written at about the same time share one.
 * Sharing keeps their number low. A restart of etcd restarts every lease, so those with one TTL then expire together.
 * etcd syncs its disk for each expiry, and blocks other requests meanwhile.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { Keyspace } from './keyspace.ts';
import { leaseOf } from './keyspace-leases.ts';

/** The maximum TTL of etcd and Quorate: 285 years. */
const SECONDS_MAX = 9_000_000_000;
/** A lease accepts further records for this fraction of its TTL. The first record stays that much longer. */
const OPEN_FRACTION = 0.01;
/** The records of one lease are deleted in one step. */
const RECORDS_MAX = 500;
const TIMES_MAX = 100;
const TIMEOUT_MS = 5000;

interface Open {
  readonly id: bigint;
  readonly granted: Promise<unknown>;
  readonly until: number;
  records: number;
}

export class ExpiryLeases {
  readonly #keyspace: Keyspace;
  readonly #env: EngineEnv;
  /** The leases that still accept records, by TTL in seconds. */
  readonly #open = new LruMap<Open>(TIMES_MAX);

  constructor(keyspace: Keyspace, env: EngineEnv) {
    this.#keyspace = keyspace;
    this.#env = env;
  }

  /** Returns a lease that lasts at least `afterMs`. `id` is used if a new one is needed. */
  async ending(afterMs: number, id: bigint = leaseOf(randomId(this.#env))): Promise<bigint> {
    const seconds = Math.min(Math.ceil(afterMs / 1000), SECONDS_MAX);
    const now = this.#env.clock.monotonic();
    const open = this.#open.get(String(seconds));
    if (open !== undefined && now < open.until && open.records++ < RECORDS_MAX) {
      await open.granted;
      // Renew it, so that it has its full TTL by the server's clock even if this process was paused.
      if ((await this.#keyspace.keepAlive(open.id, TIMEOUT_MS)) >= seconds) return open.id;
    }
    const granted = this.#keyspace.grant(id, seconds);
    this.#open.set(String(seconds), {
      id,
      granted: granted.catch(() => {}),
      until: now + OPEN_FRACTION * afterMs,
      records: 1,
    });
    await granted;
    return id;
  }
}
