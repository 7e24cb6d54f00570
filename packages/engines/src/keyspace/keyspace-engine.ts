import { checkName } from '../arguments.ts';
import { invalid } from '../engine-error.ts';
import type { Backend, Guarantees, LogStore, RecordStore } from '../ports.ts';
import { type EngineEnv, pause } from '../world.ts';
import { ExpiryLeases } from './expiry-leases.ts';
import type { Keyspace } from './keyspace.ts';
import { KeyspaceLeases } from './keyspace-leases.ts';
import { KeyspaceLogs, KeyspaceRecords } from './keyspace-store.ts';

/** After a watch has ended, before the next one. */
const WATCH_AGAIN_MS = 250;

/** Options shared by the etcd and Quorate backends. */
export interface KeyspaceOptions {
  /** Prefix of all keys. Default `quorate`. */
  readonly prefix?: string;
  /** Clock, timers and random source, for simulations and tests. Defaults to those of the process. */
  readonly env?: EngineEnv;
}

/** All that etcd and Quorate's own cluster have in common as engines. No meters: each call would be a write that a majority has to keep. */
export class KeyspaceEngine implements Backend {
  readonly name: string;
  readonly guarantees: Guarantees;
  readonly leases: KeyspaceLeases;
  readonly records: RecordStore;
  readonly logs: LogStore;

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
    const place = { keyspace, leases: this.leases, expiries: new ExpiryLeases(keyspace, env), prefix };
    this.records = new KeyspaceRecords(place, () => pause(env, WATCH_AGAIN_MS));
    this.logs = new KeyspaceLogs(place);
  }
}
