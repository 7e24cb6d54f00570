/** A snapshot has one record for the authentication settings, then one per user and role. Passwords are hashed. */
import { type ByteReader, BytesError, type ByteWriter } from '@quorate/patterns/base';
import { readRole, readTexts, writeRole, writeTexts } from '../../../protocol/codec/users.ts';
import type { RoleInfo } from '../../../protocol/users.ts';
import type { StoredUser, StoredUsers } from '../../state-view.ts';
import type { ReplicatedUsers, User } from '../auth/replicated-users.ts';

const Part = { all: 0, user: 1, role: 2 } as const;

export type UsersRecord =
  | { readonly part: 'all'; readonly enabled: boolean; readonly authRevision: number; readonly secret: string }
  | { readonly part: 'user'; readonly user: User }
  | { readonly part: 'role'; readonly role: RoleInfo };

export function freezeUsers(users: ReplicatedUsers): readonly UsersRecord[] {
  if (users.isUnused) return [];
  const { enabled, authRevision, secret } = users;
  return [
    { part: 'all', enabled, authRevision, secret },
    ...users.users.map((user) => ({ part: 'user', user }) as const),
    ...users.roles.map((role) => ({ part: 'role', role }) as const),
  ];
}

/** Returns the users in the form that exports to other formats use. */
export function storedUsers({ enabled, authRevision, users, roles }: ReplicatedUsers): StoredUsers {
  return { enabled, authRevision, users, roles };
}

/** Converts users imported from another system to snapshot records. */
export function recordsOf({ enabled, authRevision, users, roles }: StoredUsers): readonly UsersRecord[] {
  if (users.length + roles.length === 0) return [];
  // Revision 1 would mean "never used", and the users would be left out of later snapshots.
  const revision = Math.max(2, authRevision);
  return [
    { part: 'all', enabled, authRevision: revision, secret: enabled ? secretFrom(users) : '' },
    ...users.map((user) => ({ part: 'user', user: { ...user, generation: revision } }) as const),
    ...roles.map((role) => ({ part: 'role', role }) as const),
  ];
}

/** Replaces the token signing key, so that a backup does not reveal it. */
export function withoutSecret(records: readonly UsersRecord[]): readonly UsersRecord[] {
  const users = records.flatMap((record) => (record.part === 'user' ? [record.user] : []));
  return records.map((record) =>
    record.part === 'all' ? { ...record, secret: record.enabled ? secretFrom(users) : '' } : record,
  );
}

/**
 * Derives a temporary signing key that is equal on all members restored from one backup, and unguessable without that
 * backup. A salted password hash is both. The new cluster soon replaces it: see `SigningKeyRotation`.
 */
function secretFrom(users: readonly StoredUser[]): string {
  return users.find(({ hash }) => hash !== '')?.hash ?? '';
}

export function writeUsersRecord(writer: ByteWriter, record: UsersRecord): void {
  writer.u8(Part[record.part]);
  switch (record.part) {
    case 'all':
      writer.boolean(record.enabled);
      writer.uint(record.authRevision);
      writer.text(record.secret);
      break;
    case 'user':
      writer.text(record.user.name);
      writer.text(record.user.hash);
      writer.uint(record.user.generation);
      writeTexts(writer, record.user.roles);
      break;
    default:
      writeRole(writer, record.role);
  }
}

export function readUsersRecord(reader: ByteReader, users: ReplicatedUsers): void {
  const part = reader.u8();
  switch (part) {
    case Part.all:
      users.enabled = reader.boolean();
      users.authRevision = reader.uint();
      users.secret = reader.text();
      break;
    case Part.user: {
      const name = reader.text();
      const hash = reader.text();
      const generation = reader.uint();
      users.load({ name, hash, generation, roles: readTexts(reader) });
      break;
    }
    case Part.role:
      users.load(readRole(reader));
      break;
    default:
      throw new BytesError(`unknown kind of user record: ${part}`, reader.offset);
  }
}
