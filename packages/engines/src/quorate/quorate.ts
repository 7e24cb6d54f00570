import { checkKnown, type Names, warnIfInherited } from '../arguments.ts';
import { Coordinator } from '../coordinator.ts';
import { KeyspaceEngine, type KeyspaceOptions } from '../keyspace/keyspace-engine.ts';
import { ownEnv } from '../own-env.ts';
import { ClientKeyspace, type QuorateClient } from './client.ts';

const OPTIONS: Names<KeyspaceOptions> = { prefix: true, env: true };

/** Leases have whole seconds. */
const TTL_MIN_MS = 1000;

export class QuorateBackend extends KeyspaceEngine {
  constructor(client: QuorateClient, options: KeyspaceOptions = {}) {
    checkKnown('quorate', options, OPTIONS);
    warnIfInherited(options, 'prefix');
    super('quorate', new ClientKeyspace(client), { ...options, env: options.env ?? ownEnv() }, TTL_MIN_MS);
  }
}

/** Shared by all who use that cluster of Quorate. `client`: what `connect()` gives, or `node.client()` in a process that is a node itself. It stays open. */
export function quorate(client: QuorateClient, options: KeyspaceOptions = {}): Coordinator {
  return new Coordinator(new QuorateBackend(client, options), options.env ?? ownEnv());
}
