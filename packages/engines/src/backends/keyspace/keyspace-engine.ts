import type { ActorStore } from '../../ports/actor-store.ts';
import type { Backend, Guarantees, LogStore, RateLimitStore, RecordStore } from '../../ports/backend.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import type { BackendOptions } from '../../runtime/options.ts';
import { checkName } from '../../runtime/validation/arguments.ts';
import { ExpiryLeases } from './expiry-leases.ts';
import type { Keyspace } from './keyspace.ts';
import { KeyspaceActors } from './keyspace-actors.ts';
import { KeyspaceLeases } from './keyspace-leases.ts';
import { KeyspaceMeters } from './keyspace-meters.ts';
import { KeyspaceLogs, KeyspaceRecords } from './keyspace-store.ts';

/** Delay before a watch that has ended is restarted. */
const WATCH_RETRY_MS = 250;

/** Options shared by the etcd and Quorate backends. */
export interface KeyspaceOptions extends BackendOptions {
  /** Prefix of all keys. Default `quorate`. */
  readonly prefix?: string;
}

/** The backend logic shared by etcd and Quorate clusters. */
export class KeyspaceEngine implements Backend {
  readonly name: string;
  readonly guarantees: Guarantees;
  readonly leases: KeyspaceLeases;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly meters: RateLimitStore;
  readonly actors: ActorStore;

  constructor(
    name: string,
    keyspace: Keyspace,
    { prefix = 'quorate', env }: KeyspaceOptions & { readonly env: EngineEnv },
    ttlMinMs: number,
  ) {
    if (checkName(prefix, 'prefix') === '')
      throw invalid('prefix must not be empty, or keys could collide with those of other programs');
    this.name = name;
    this.guarantees = { guard: 'same-store', afterFailover: 'kept', waiters: 'fair', watch: 'ordered', ttlMinMs };
    this.leases = new KeyspaceLeases(keyspace, prefix);
    const parts = { keyspace, leases: this.leases, expiries: new ExpiryLeases(keyspace, env), prefix };
    this.records = new KeyspaceRecords(parts, () => sleep(env, WATCH_RETRY_MS));
    this.logs = new KeyspaceLogs(parts);
    this.actors = new KeyspaceActors(keyspace, prefix);
    this.meters = new KeyspaceMeters(keyspace, parts.expiries, prefix, env);
  }
}
