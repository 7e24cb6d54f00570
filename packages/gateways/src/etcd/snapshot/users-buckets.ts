/**
 * Reads and writes etcd's buckets for users, roles and the authentication setting. Both systems store bcrypt hashes.
 */
import { CoreError, type StoredUser, type StoredUsers } from '@quorate/cluster/core';
import { damaged } from '../bolt/errors.ts';
import type { BoltFileReader, StoredItem } from '../bolt/file-reader.ts';
import type { BoltBucket } from '../bolt/file-writer.ts';
import { Permission, UserAddOptions } from '../messages/auth.ts';
import { bytes, embedded, repeated, stringList } from '../protobuf/fields.ts';
import { encode, type MessageType, message } from '../protobuf/message.ts';
import { ProtobufError } from '../protobuf/reader.ts';
import { permissionFrom, toPermission } from '../translate/permissions.ts';
import { bucketOf, type Entry } from './bucket-of.ts';
import { writeUint64 } from './revision-bytes.ts';

interface UserRecord {
  readonly name: Uint8Array;
  readonly password: Uint8Array;
  readonly roles: readonly string[];
  readonly options: UserAddOptions | undefined;
}
const UserRecord: MessageType<UserRecord> = message('User', {
  name: bytes(1),
  password: bytes(2),
  roles: stringList(3),
  options: embedded(4, UserAddOptions),
});

interface RoleRecord {
  readonly name: Uint8Array;
  readonly keyPermission: readonly Permission[];
}
const RoleRecord: MessageType<RoleRecord> = message('Role', {
  name: bytes(1),
  keyPermission: repeated(2, Permission, 'keyPermission'),
});

export function usersBuckets({ enabled, authRevision, users, roles }: StoredUsers): readonly BoltBucket[] {
  const entry = <T>(name: string, type: MessageType<T>, record: (name: Uint8Array) => T): Entry => {
    const key = Buffer.from(name);
    return [key, encode(type, record(key))];
  };
  const revision = Buffer.alloc(8);
  writeUint64(revision, 0, authRevision);
  return [
    bucketOf('auth', [
      [Buffer.from('authEnabled'), Buffer.from([enabled ? 1 : 0])],
      [Buffer.from('authRevision'), revision],
    ]),
    bucketOf(
      'authUsers',
      users.map((user) =>
        entry(user.name, UserRecord, (name) => ({
          ...{ name, password: Buffer.from(user.hash), roles: user.roles },
          options: { noPassword: user.hash === '' },
        })),
      ),
    ),
    bucketOf(
      'authRoles',
      roles.map((role) =>
        entry(role.name, RoleRecord, (name) => ({ name, keyPermission: role.permissions.map(toPermission) })),
      ),
    ),
  ];
}

/** Reads the users and roles. Throws `BoltError` if they are corrupt. */
export function readUsers(file: BoltFileReader): StoredUsers {
  const settings = new Map(Array.from(file.items('auth'), (item) => [item.key.toString('latin1'), item]));
  return {
    enabled: settings.get('authEnabled')?.value[0] === 1,
    authRevision: revisionIn(settings.get('authRevision')),
    users: Array.from(file.items('authUsers'), userIn),
    roles: Array.from(file.items('authRoles'), (item) => ({
      name: item.key.toString(),
      permissions: decoded(item, () =>
        // Drop permissions that start at the empty key: they grant nothing in etcd, but would grant everything here.
        RoleRecord.decode(item.value)
          .keyPermission.map(permissionFrom)
          .filter(({ key }) => key.length > 0),
      ),
    })),
  };
}

function revisionIn(item: StoredItem | undefined): number {
  if (item === undefined) return 1;
  const revision = item.value.length === 8 ? Number(item.value.readBigUInt64BE()) : Number.NaN;
  if (Number.isSafeInteger(revision)) return Math.max(1, revision);
  throw damaged(item.page, `${item.value.toString('hex')} is not a valid auth revision`);
}

function userIn(item: StoredItem): StoredUser {
  const { password, roles, options } = decoded(item, () => UserRecord.decode(item.value));
  const hash = options?.noPassword === true ? '' : Buffer.from(password).toString('latin1');
  return { name: item.key.toString(), hash, roles };
}

function decoded<T>({ key, page }: StoredItem, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof ProtobufError) && !(error instanceof CoreError)) throw error;
    throw damaged(page, `${key} cannot be read: ${error.message}`);
  }
}
