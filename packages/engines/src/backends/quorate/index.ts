export type { KeyspaceOptions } from '../keyspace/keyspace-engine.ts';
export type { QuorateClient } from './client.ts';
export { QuorateBackend, type QuorateOptions, quorate } from './quorate.ts';
