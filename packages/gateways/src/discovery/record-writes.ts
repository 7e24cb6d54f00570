/** Builds the conditions and operations of transactions on instance records. */
import { toBytes } from '@quorate/cluster/client';
import type { Compare, TxnOperation } from '@quorate/cluster/core';
import { encodeInstanceRecord, type ServiceInstance } from '@quorate/patterns/discovery';
import type { RegistryEntry } from './instance-table.ts';
import { reportKey } from './keys.ts';

/** Holds if the key was last written at `revision`. With 0, it holds if the key does not exist. */
export function isAt(key: string, revision: number): Compare {
  return { key: toBytes(key), target: 'mod', result: 'equal', operand: revision };
}

export function putInstance(key: string, instance: ServiceInstance): TxnOperation {
  return { kind: 'put', key: toBytes(key), value: toBytes(encodeInstanceRecord({ instance, ttlMs: undefined })) };
}

export function deleteInstance({ key, name }: Pick<RegistryEntry, 'key' | 'name'>): TxnOperation[] {
  return [key, reportKey(name)].map((each) => ({ kind: 'delete-range', key: toBytes(each) }));
}
