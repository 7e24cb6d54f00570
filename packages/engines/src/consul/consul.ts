import type { ConnectionOptions } from 'node:tls';
import { checkAbove, checkKnown, checkName, type Names } from '../arguments.ts';
import { Coordinator } from '../coordinator.ts';
import { invalid } from '../engine-error.ts';
import { ownEnv } from '../own-env.ts';
import type { Backend, Guarantees, LeaseStore, LogStore, RecordStore } from '../ports.ts';
import type { EngineEnv } from '../world.ts';
import { ConsulClient } from './client.ts';
import { ConsulLeases } from './consul-leases.ts';
import { ConsulLogs, ConsulRecords } from './consul-store.ts';

const OPTIONS: Names<ConsulOptions> = {
  endpoints: true,
  token: true,
  tls: true,
  prefix: true,
  ttlMinMs: true,
  env: true,
};

export interface ConsulOptions {
  /** HTTP addresses of agents, as `http://127.0.0.1:8500`. When one does not answer, the next is asked. */
  readonly endpoints: readonly string[];
  /** Of an access control list: for writing the keys of the prefix, and sessions. */
  readonly token?: string;
  /** For `https:`: `ca`, and `cert` and `key` where clients must show who they are, as `tls.connect` takes them. */
  readonly tls?: ConnectionOptions;
  /** How all keys begin. Default `quorate`. */
  readonly prefix?: string;
  /** The servers' `session_ttl_min`, if they have another than 10 seconds. */
  readonly ttlMinMs?: number;
  readonly env?: EngineEnv;
}

/** No meters: each call would be a write that a majority has to keep. */
export class ConsulBackend implements Backend {
  readonly name = 'consul';
  readonly guarantees: Guarantees;
  readonly leases: LeaseStore;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly #client: ConsulClient;

  constructor(options: ConsulOptions) {
    checkKnown('consul', options, OPTIONS);
    const { endpoints, token, tls, prefix = 'quorate', ttlMinMs = 10_000 } = options;
    if (checkName(prefix, 'prefix') === '') throw invalid('prefix must not be empty: other programs have keys as well');
    checkAbove('ttlMinMs', ttlMinMs, 0);
    this.guarantees = { guard: 'same-store', afterFailover: 'kept', waiters: 'unfair', watch: 'hint', ttlMinMs };
    const client = new ConsulClient({ endpoints, token, tls });
    const leases = new ConsulLeases(client, prefix, options.env ?? ownEnv());
    const place = { client, leases, prefix };
    this.#client = client;
    this.leases = leases;
    this.records = new ConsulRecords(place);
    this.logs = new ConsulLogs(place);
  }

  disconnect(): void {
    this.#client.disconnect();
  }
}

/** Shared by all who use that Consul. Connects when it is first asked; idle connections keep no process alive. */
export function consul(options: ConsulOptions): Coordinator {
  if (typeof options !== 'object' || options === null)
    throw invalid("consul() takes an object: consul({ endpoints: ['http://127.0.0.1:8500'] })");
  return new Coordinator(new ConsulBackend(options), options.env ?? ownEnv());
}
