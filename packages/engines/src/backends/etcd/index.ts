export type { KeyspaceOptions } from '../keyspace/keyspace-engine.ts';
export { EtcdBackend, type EtcdOptions, etcd } from './etcd.ts';
export {
  type DataChange,
  type DataItem,
  type DataPage,
  type DataRange,
  type DataRevision,
  EtcdData,
  type EtcdDataOptions,
} from './etcd-data.ts';
export { type EtcdPermission, EtcdUsers, type EtcdUsersState } from './etcd-users.ts';
export type { EtcdCredentials } from './json-calls.ts';
