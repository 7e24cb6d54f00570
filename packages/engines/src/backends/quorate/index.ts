export type { KeyspaceOptions } from '../keyspace/keyspace-engine.ts';
export type * from './client.ts';
export * from './quorate.ts';
