import type { EtcdData } from '@quorate/engines/etcd';

/** The operations that a transfer needs from its source and its target. */
export type Side = Pick<EtcdData, keyof EtcdData>;
