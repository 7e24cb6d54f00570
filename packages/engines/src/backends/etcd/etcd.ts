import type { ConnectionOptions } from 'node:tls';
import { Coordinator } from '../../coordinator.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { BACKEND_OPTIONS } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkKnown, type Names, refuseInherited } from '../../runtime/validation/arguments.ts';
import { KeyspaceEngine, type KeyspaceOptions } from '../keyspace/keyspace-engine.ts';
import { JsonKeyspace } from './json-keyspace.ts';

const OPTIONS: Names<EtcdOptions> = {
  endpoints: true,
  username: true,
  password: true,
  tls: true,
  prefix: true,
  ...BACKEND_OPTIONS,
};

/** With default heartbeats, etcd extends a shorter lease to 2 seconds. */
const TTL_MIN_MS = 2000;

/** Options of {@link etcd}. */
export interface EtcdOptions extends KeyspaceOptions {
  /**
   * Client URLs of the members, such as `http://127.0.0.1:2379`. If one does not respond, the next is tried. Required.
   */
  readonly endpoints: readonly string[];
  /** The user to log in as, if authentication is enabled. */
  readonly username?: string;
  /** The password of `username`. */
  readonly password?: string;
  /**
   * TLS options as for `tls.connect`: `ca`, and `cert` and `key` if the server requires client certificates.
   *
   * It needs `https://` endpoints, and is read once, so create a new coordinator for a new certificate. An intermediate
   * CA needs its root in `ca` too, or `allowPartialTrustChain: true`.
   */
  readonly tls?: ConnectionOptions;
}

/** The backend behind {@link etcd}. */
export class EtcdBackend extends KeyspaceEngine {
  readonly #keyspace: JsonKeyspace;

  constructor(options: EtcdOptions) {
    checkKnown('etcd', options, OPTIONS);
    refuseInherited(options, 'prefix');
    const { endpoints, username, password, tls, env = processEnv(), ...keyspace } = options;
    if ((username === undefined) !== (password === undefined))
      throw invalid('username and password must be set together');
    const credentials = username === undefined ? undefined : { username, password: password! };
    const json = new JsonKeyspace(endpoints, credentials, tls);
    super('etcd', json, { ...keyspace, env }, TTL_MIN_MS);
    this.#keyspace = json;
  }

  /** Rejects if the endpoints belong to different clusters. */
  prepare(): Promise<void> {
    return this.#keyspace.checkOneCluster();
  }

  disconnect(): void {
    this.#keyspace.disconnect();
  }
}

/**
 * Creates a coordinator on etcd 3.4 or later, using its JSON gateway. It connects on first use, and idle connections do
 * not keep the process alive.
 *
 * Leases last whole seconds, at least two, and expire up to half a second late. A restart or leader change restarts
 * every lease, so a crashed holder's lock stays held for longer. It also works against the nodes of a Quorate cluster,
 * but without queues, workflows and streams.
 *
 * The error "socket hang up" usually means that an `http://` endpoint expects TLS, and "Parse Error" that the endpoint
 * is the gRPC port of a server with `--listen-client-http-urls`.
 *
 * @example
 * const shared = etcd({ endpoints: ['http://127.0.0.1:2379'] });
 */
export function etcd(options: EtcdOptions): Coordinator {
  if (typeof options !== 'object' || options === null)
    throw invalid("etcd() needs an options object: etcd({ endpoints: ['http://127.0.0.1:2379'] })");
  return new Coordinator(new EtcdBackend(options), options.env ?? processEnv(), undefined, options);
}
