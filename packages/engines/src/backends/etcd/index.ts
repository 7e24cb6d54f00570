export type { KeyspaceOptions } from '../keyspace/keyspace-engine.ts';
export * from './etcd.ts';
export * from './etcd-data.ts';
export * from './etcd-users.ts';
export type * from './json-calls.ts';
