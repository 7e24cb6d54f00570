import { type Access, CoreError, type Permission } from '@quorate/cluster/core';
import type * as pb from '../messages/auth.ts';

/** Access levels, indexed by etcd's permission type. */
const ACCESSES: readonly Access[] = ['read', 'write', 'read-write'];
const NOTHING: Uint8Array = new Uint8Array(0);

/** Converts an etcd permission. Throws `CoreError` if its type is unknown. */
export function permissionFrom({ permType, key, rangeEnd }: pb.Permission): Permission {
  const access = ACCESSES[permType];
  if (access === undefined) throw new CoreError('invalid-request', `permission type ${permType} is not known`);
  return { access, key, rangeEnd };
}

export function toPermission({ access, key, rangeEnd }: Permission): pb.Permission {
  return { permType: ACCESSES.indexOf(access), key, rangeEnd: rangeEnd ?? NOTHING };
}
