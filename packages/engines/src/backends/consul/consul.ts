import type { ConnectionOptions } from 'node:tls';
import { Coordinator } from '../../coordinator.ts';
import type { Backend, Guarantees, LeaseStore, LogStore, RecordStore } from '../../ports/backend.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { BACKEND_OPTIONS, type BackendOptions } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkAbove, checkKnown, checkName, type Names } from '../../runtime/validation/arguments.ts';
import { SweptRecords } from '../support/swept-records.ts';
import { ConsulClient } from './client.ts';
import { ConsulLeases } from './consul-leases.ts';
import { ConsulLogs, ConsulRecords } from './consul-store.ts';

const OPTIONS: Names<ConsulOptions> = {
  endpoints: true,
  token: true,
  tls: true,
  prefix: true,
  ttlMinMs: true,
  ...BACKEND_OPTIONS,
};

/** Options of {@link consul}. */
export interface ConsulOptions extends BackendOptions {
  /**
   * HTTP addresses of agents, such as `http://127.0.0.1:8500`. If one does not respond, the next is tried. Required.
   */
  readonly endpoints: readonly string[];
  /** An ACL token with write access to sessions and to the keys under `prefix`. None by default. */
  readonly token?: string;
  /**
   * TLS options as for `tls.connect`: `ca`, and `cert` and `key` if the server requires client certificates.
   *
   * It needs `https://` endpoints, and is read once, so create a new coordinator for a new certificate. An intermediate
   * CA needs its root in `ca` too, or `allowPartialTrustChain: true`.
   */
  readonly tls?: ConnectionOptions;
  /** Prefix of all keys, without a leading or trailing `/`. Default `quorate`. */
  readonly prefix?: string;
  /** The servers' `session_ttl_min`, in milliseconds. Default 10,000. */
  readonly ttlMinMs?: number;
}

/** The backend behind {@link consul}. It has no rate limits, because every call would need a quorum write. */
export class ConsulBackend implements Backend {
  readonly name = 'consul';
  readonly guarantees: Guarantees;
  readonly leases: LeaseStore;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly #records: SweptRecords;
  readonly #client: ConsulClient;

  constructor(options: ConsulOptions) {
    checkKnown('consul', options, OPTIONS);
    const { endpoints, token, tls, prefix = 'quorate', ttlMinMs = 10_000 } = options;
    if (checkName(prefix, 'prefix') === '')
      throw invalid('prefix must not be empty, or keys could collide with those of other programs');
    checkAbove('ttlMinMs', ttlMinMs, 0);
    this.guarantees = { guard: 'same-store', afterFailover: 'kept', waiters: 'unfair', watch: 'hint', ttlMinMs };
    const client = new ConsulClient({ endpoints, token, tls });
    const leases = new ConsulLeases(client, prefix, options.env ?? processEnv());
    const parts = { client, leases, prefix };
    this.#client = client;
    this.leases = leases;
    this.#records = new SweptRecords(new ConsulRecords(parts), options.env ?? processEnv());
    this.records = this.#records;
    this.logs = new ConsulLogs(parts);
  }

  /** Rejects if the endpoints belong to different clusters. */
  prepare(): Promise<void> {
    return this.#client.checkOneCluster();
  }

  disconnect(): void {
    this.#records.stopSweep();
    this.#client.disconnect();
  }
}

/**
 * Creates a coordinator on Consul. It connects on first use, and idle connections do not keep the process alive.
 *
 * @example
 * const shared = consul({ endpoints: ['http://127.0.0.1:8500'] });
 */
export function consul(options: ConsulOptions): Coordinator {
  if (typeof options !== 'object' || options === null)
    throw invalid("consul() needs an options object: consul({ endpoints: ['http://127.0.0.1:8500'] })");
  return new Coordinator(new ConsulBackend(options), options.env ?? processEnv(), undefined, options);
}
