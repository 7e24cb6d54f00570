import { Coordinator } from '../../coordinator.ts';
import { BACKEND_OPTIONS } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkKnown, type Names, warnIfInherited } from '../../runtime/validation/arguments.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { KeyspaceEngine, type KeyspaceOptions } from '../keyspace/keyspace-engine.ts';
import { ClientKeyspace, type QuorateClient } from './client.ts';

const OPTIONS: Names<KeyspaceOptions> = { prefix: true, ...BACKEND_OPTIONS };

/** Lease durations are whole seconds. */
const TTL_MIN_MS = 1000;

/** The backend behind {@link quorate}. */
export class QuorateBackend extends KeyspaceEngine {
  constructor(client: QuorateClient, options: KeyspaceOptions = {}) {
    checkKnown('quorate', options, OPTIONS);
    warnIfInherited(new Warnings(options), options, 'prefix');
    super('quorate', new ClientKeyspace(client), { ...options, env: options.env ?? processEnv() }, TTL_MIN_MS);
  }
}

/**
 * Creates a coordinator on a Quorate cluster, from the result of `connect()`. Closing the coordinator leaves the client
 * open. In a process with an embedded node, use `node.shared()` instead.
 *
 * @example
 * const shared = quorate(await connect());
 */
export function quorate(client: QuorateClient, options: KeyspaceOptions = {}): Coordinator {
  return new Coordinator(new QuorateBackend(client, options), options.env ?? processEnv(), undefined, options);
}
