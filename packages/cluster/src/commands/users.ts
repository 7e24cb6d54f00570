import { Kind } from '../protocol/codec/kinds.ts';
import { readName, writeName } from '../protocol/codec/named.ts';
import { readMaybePermission, userActions, writeMaybePermission } from '../protocol/codec/users.ts';
import { coreError } from '../protocol/messages.ts';
import type { UsersCommand, UsersResponse } from '../protocol/users.ts';
import type { CommandDefinition } from './command.ts';

/** The protocol version that introduced authentication. */
export const USERS_SINCE = 3;

/** Maximum length of a user name, role name or password hash. */
const TEXT_LENGTH_MAX = 1024;

export const users: CommandDefinition<UsersCommand, UsersResponse> = {
  kind: 'users',
  code: Kind.users,
  since: USERS_SINCE,
  // A client's request contains a plain password, which the server must hash before it enters the log.
  fromClients: false,
  whenCorrupt: 'refused',
  answer: {
    kind: 'users',
    code: Kind.users,
    isSmall: true,
    write: (writer, { authRevision }) => writer.uint(authRevision),
    read: (reader, revision) => ({ kind: 'users', revision, authRevision: reader.uint() }),
  },
  write(writer, { action, user, role, secret, permission }) {
    writeName(writer, userActions, action);
    writer.text(user);
    writer.text(role);
    writer.text(secret);
    writeMaybePermission(writer, permission);
  },
  read: (reader) => ({
    kind: 'users',
    action: readName(reader, userActions),
    user: reader.text(),
    role: reader.text(),
    secret: reader.text(),
    permission: readMaybePermission(reader),
  }),
  check({ user, role, secret }) {
    const isLong = Math.max(user.length, role.length, secret.length) > TEXT_LENGTH_MAX;
    return isLong
      ? coreError('invalid-request', { detail: `a name may have ${TEXT_LENGTH_MAX} characters` })
      : undefined;
  },
  apply({ users: replicated, space, sessions }, command) {
    const refusal = replicated.change(command);
    if (refusal !== undefined) return refusal;
    // Close the user's sessions, so that a later user with the same name does not inherit them.
    if (command.action === 'delete-user') sessions.closeAllOf(command.user);
    return { kind: 'users', revision: space.revision, authRevision: replicated.authRevision };
  },
};
