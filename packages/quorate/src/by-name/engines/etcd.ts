export { type EtcdOptions, etcd, type KeyspaceOptions } from '@quorate/engines/etcd';
