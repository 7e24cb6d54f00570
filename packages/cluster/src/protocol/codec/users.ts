import type { ByteReader, ByteWriter } from '@quorate/patterns/base';
import type { Access, AuthInfo, Permission, RoleInfo, UserAction, UserChange, UserInfo } from '../users.ts';
import { readName, writeName } from './named.ts';

/** Encoded by index, so only append to these lists. */
const accesses: readonly Access[] = ['read', 'write', 'read-write'];
export const userActions: readonly UserAction[] = [
  'enable',
  'disable',
  'add-user',
  'delete-user',
  'change-password',
  'grant-role',
  'revoke-role',
  'add-role',
  'delete-role',
  'permit',
  'forbid',
];

const NO_BYTES: Uint8Array = new Uint8Array(0);

export function writePermission(writer: ByteWriter, { access, key, rangeEnd }: Permission): void {
  writeName(writer, accesses, access);
  writer.bytes(key);
  writer.bytes(rangeEnd ?? NO_BYTES);
}

export function readPermission(reader: ByteReader): Permission {
  // Copy the bytes, because permissions outlive the buffer that they arrived in.
  return { access: readName(reader, accesses), key: reader.bytes().slice(), rangeEnd: reader.bytes().slice() };
}

/** Encodes a client's request, including the plain password. Never write this to the log. */
export function writeUserChange(writer: ByteWriter, change: UserChange): void {
  writeName(writer, userActions, change.action);
  writer.text(change.user ?? '');
  writer.text(change.role ?? '');
  writer.boolean(change.password !== undefined);
  writer.text(change.password ?? '');
  writeMaybePermission(writer, change.permission);
}

export function readUserChange(reader: ByteReader): UserChange {
  const action = readName(reader, userActions);
  const user = reader.text();
  const role = reader.text();
  const hasPassword = reader.boolean();
  const password = reader.text();
  return {
    action,
    user,
    role,
    password: hasPassword ? password : undefined,
    permission: readMaybePermission(reader),
  };
}

export function writeMaybePermission(writer: ByteWriter, permission: Permission | undefined): void {
  writer.boolean(permission !== undefined);
  if (permission !== undefined) writePermission(writer, permission);
}

export function readMaybePermission(reader: ByteReader): Permission | undefined {
  return reader.boolean() ? readPermission(reader) : undefined;
}

export function writeAuthInfo(writer: ByteWriter, shown: AuthInfo): void {
  writer.boolean(shown.enabled);
  writer.uint(shown.authRevision);
  writer.uint(shown.revision);
  writer.uint(shown.users.length);
  for (const { name, roles } of shown.users) {
    writer.text(name);
    writeTexts(writer, roles);
  }
  writer.uint(shown.roles.length);
  for (const role of shown.roles) writeRole(writer, role);
}

export function readAuthInfo(reader: ByteReader): AuthInfo {
  const enabled = reader.boolean();
  const authRevision = reader.uint();
  const revision = reader.uint();
  const users: UserInfo[] = [];
  for (let left = reader.count(2); left > 0; left--) users.push({ name: reader.text(), roles: readTexts(reader) });
  const roles: RoleInfo[] = [];
  for (let left = reader.count(2); left > 0; left--) roles.push(readRole(reader));
  return { enabled, authRevision, revision, users, roles };
}

export function writeRole(writer: ByteWriter, { name, permissions }: RoleInfo): void {
  writer.text(name);
  writer.uint(permissions.length);
  for (const permission of permissions) writePermission(writer, permission);
}

export function readRole(reader: ByteReader): RoleInfo {
  const name = reader.text();
  const permissions: Permission[] = [];
  for (let left = reader.count(3); left > 0; left--) permissions.push(readPermission(reader));
  return { name, permissions };
}

export function writeTexts(writer: ByteWriter, texts: readonly string[]): void {
  writer.uint(texts.length);
  for (const text of texts) writer.text(text);
}

export function readTexts(reader: ByteReader): string[] {
  const texts: string[] = [];
  for (let left = reader.count(); left > 0; left--) texts.push(reader.text());
  return texts;
}
