import type { ConnectionOptions } from 'node:tls';
import { checkKnown, type Names, warnIfInherited } from '../arguments.ts';
import { Coordinator } from '../coordinator.ts';
import { invalid } from '../engine-error.ts';
import { KeyspaceEngine, type KeyspaceOptions } from '../keyspace/keyspace-engine.ts';
import { ownEnv } from '../own-env.ts';
import { JsonKeyspace } from './json-keyspace.ts';

const OPTIONS: Names<EtcdOptions> = {
  endpoints: true,
  username: true,
  password: true,
  tls: true,
  prefix: true,
  env: true,
};

/** etcd makes a shorter lease longer: with its usual heartbeats, to 2 seconds. */
const TTL_MIN_MS = 2000;

export interface EtcdOptions extends KeyspaceOptions {
  /** Where its members are spoken to by clients, as `http://127.0.0.1:2379`. When one does not answer, the next is asked. */
  readonly endpoints: readonly string[];
  /** For an etcd that asks who it is. */
  readonly username?: string;
  readonly password?: string;
  /** For `https:`: `ca`, and `cert` and `key` where clients must show who they are, as `tls.connect` takes them. */
  readonly tls?: ConnectionOptions;
}

export class EtcdBackend extends KeyspaceEngine {
  readonly #keyspace: JsonKeyspace;

  constructor(options: EtcdOptions) {
    checkKnown('etcd', options, OPTIONS);
    warnIfInherited(options, 'prefix');
    const { endpoints, username, password, tls, env = ownEnv(), ...keyspace } = options;
    if ((username === undefined) !== (password === undefined))
      throw invalid('username and password: give both or none');
    const credentials = username === undefined ? undefined : { username, password: password! };
    const json = new JsonKeyspace(endpoints, credentials, tls);
    super('etcd', json, { ...keyspace, env }, TTL_MIN_MS);
    this.#keyspace = json;
  }

  disconnect(): void {
    this.#keyspace.disconnect();
  }
}

/** Shared by all who use that etcd, version 3.4 or later, over its JSON gateway. Connects when it is first asked; idle connections keep no process alive. */
export function etcd(options: EtcdOptions): Coordinator {
  if (typeof options !== 'object' || options === null)
    throw invalid("etcd() takes an object: etcd({ endpoints: ['http://127.0.0.1:2379'] })");
  return new Coordinator(new EtcdBackend(options), options.env ?? ownEnv());
}
