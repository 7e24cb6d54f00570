/** The `user`, `role` and `auth` commands, which manage authentication and access control. */
import { prefixEnd, toBytes, toText } from '@quorate/cluster/client';
import type { Permission, UserChange } from '@quorate/cluster/core';
import { Argument, Command, Option } from 'commander';
import { passwordIn } from 'quorate/internal/client/login';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';

interface NewPasswordFlags extends ClientFlags {
  readonly newPasswordFile?: string;
  readonly withoutPassword?: boolean;
}

/** Applies one change to users or roles, and prints `done`. */
async function change(flags: ClientFlags, asked: UserChange, done: string): Promise<void> {
  process.exitCode = await withClient(flags, async (client, signal) => {
    await client.cluster.changeUsers(asked, { signal });
    print(done);
    return 0;
  });
}

const newPassword = (): Option =>
  new Option('--new-password-file <file>', 'file that contains the new password, or - for standard input').default('-');

function passwordFrom({ newPasswordFile = '-' }: NewPasswordFlags): string {
  if (newPasswordFile === '-' && process.stdin.isTTY)
    process.stderr.write('Type the new password, then press Enter and Ctrl-D: ');
  return passwordIn(newPasswordFile === '-' ? 0 : newPasswordFile, 'new password');
}

function userCommand(): Command {
  const user = new Command('user').description('manage users and their passwords and roles');
  user.addCommand(
    clientCommand('add', 'create a user, initially without any role', ['quorate user add anna < password.txt'])
      .argument('<name>')
      .addOption(newPassword())
      .option(
        '--without-password',
        'create a user that authenticates only by the common name of a client certificate',
        false,
      )
      .action((name: string, flags: NewPasswordFlags) => {
        const password = flags.withoutPassword === true ? undefined : passwordFrom(flags);
        return change(flags, { action: 'add-user', user: name, password }, `user ${name} added`);
      }),
  );
  user.addCommand(
    clientCommand('delete', 'delete a user and revoke its access immediately')
      .argument('<name>')
      .action((name: string, flags: ClientFlags) =>
        change(flags, { action: 'delete-user', user: name }, `user ${name} deleted`),
      ),
  );
  user.addCommand(
    clientCommand('password', 'change the password of a user; clients that used the old one must log in again')
      .argument('<name>')
      .addOption(newPassword())
      .action((name: string, flags: NewPasswordFlags) =>
        change(
          flags,
          { action: 'change-password', user: name, password: passwordFrom(flags) },
          `password of user ${name} changed`,
        ),
      ),
  );
  for (const [name, action, done] of [
    ['grant', 'grant-role', 'now has the role'],
    ['revoke', 'revoke-role', 'no longer has the role'],
  ] as const) {
    user.addCommand(
      clientCommand(name, name === 'grant' ? 'grant a role to a user' : 'revoke a role from a user')
        .argument('<name>')
        .argument('<role>')
        .action((who: string, role: string, flags: ClientFlags) =>
          change(flags, { action, user: who, role }, `user ${who} ${done} ${role}`),
        ),
    );
  }
  user.addCommand(
    clientCommand('list', 'list the users and their roles').action(async (flags: ClientFlags) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        for (const { name, roles } of (await client.cluster.showUsers({}, { signal })).users) {
          print(`${name}\t${roles.join(',')}`);
        }
        return 0;
      });
    }),
  );
  return user;
}

interface RangeFlags extends ClientFlags {
  readonly prefix: boolean;
  readonly fromKey: boolean;
}

/** Adds the arguments and flags that select a key range. */
function onRange(command: Command): Command {
  return command
    .argument('<key>')
    .argument('[end]', 'end of the key range (exclusive)')
    .option('--prefix', 'all keys that start with <key>', false)
    .option('--from-key', 'all keys greater than or equal to <key>', false);
}

function rangeOf(key: string, end: string | undefined, { prefix, fromKey }: RangeFlags): Omit<Permission, 'access'> {
  const all = Uint8Array.of(0);
  if (prefix) return { key: toBytes(key), rangeEnd: key === '' ? all : prefixEnd(toBytes(key)) };
  if (fromKey) return { key: toBytes(key), rangeEnd: all };
  return { key: toBytes(key), rangeEnd: end === undefined ? undefined : toBytes(end) };
}

function shownRange({ key, rangeEnd }: Permission): string {
  if (rangeEnd === undefined || rangeEnd.length === 0) return toText(key);
  return `[${toText(key)}, ${rangeEnd.length === 1 && rangeEnd[0] === 0 ? 'the end' : toText(rangeEnd)})`;
}

function roleCommand(): Command {
  const role = new Command('role').description('manage roles and their permissions on keys');
  for (const [name, action, done] of [
    ['add', 'add-role', 'added'],
    ['delete', 'delete-role', 'deleted'],
  ] as const) {
    role.addCommand(
      clientCommand(
        name,
        name === 'add' ? 'create a role, initially without permissions' : 'delete a role and revoke it from all users',
      )
        .argument('<name>')
        .action((which: string, flags: ClientFlags) => change(flags, { action, role: which }, `role ${which} ${done}`)),
    );
  }
  role.addCommand(
    onRange(
      clientCommand('permit', 'grant a role read or write access to a key range', [
        'quorate role permit shop read-write shop/ --prefix',
      ])
        .argument('<role>')
        .addArgument(new Argument('<access>').choices(['read', 'write', 'read-write'])),
    ).action((which: string, access: Permission['access'], key: string, end: string | undefined, flags: RangeFlags) =>
      change(
        flags,
        { action: 'permit', role: which, permission: { access, ...rangeOf(key, end, flags) } },
        `permission granted to role ${which}`,
      ),
    ),
  );
  role.addCommand(
    onRange(clientCommand('forbid', 'revoke the permission that a role has on a key range').argument('<role>')).action(
      (which: string, key: string, end: string | undefined, flags: RangeFlags) =>
        change(
          flags,
          { action: 'forbid', role: which, permission: { access: 'read', ...rangeOf(key, end, flags) } },
          `permission revoked from role ${which}`,
        ),
    ),
  );
  role.addCommand(
    clientCommand('list', 'list the roles, with one permission per line').action(async (flags: ClientFlags) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        for (const { name, permissions } of (await client.cluster.showUsers({}, { signal })).roles) {
          if (permissions.length === 0) print(`${name}\t-`);
          for (const permission of permissions) print(`${name}\t${permission.access}\t${shownRange(permission)}`);
        }
        return 0;
      });
    }),
  );
  return role;
}

function authCommand(): Command {
  const auth = new Command('auth').description('enable or disable authentication');
  auth.addCommand(
    clientCommand(
      'enable',
      'require authentication for all requests; first create the user root with the role root',
    ).action((flags: ClientFlags) => change(flags, { action: 'enable' }, 'authentication enabled')),
  );
  auth.addCommand(
    clientCommand('disable', 'disable authentication, which gives every client full access').action(
      (flags: ClientFlags) =>
        change(flags, { action: 'disable' }, 'authentication disabled: every client now has full access'),
    ),
  );
  return auth;
}

export function userCommands(): readonly Command[] {
  return [userCommand(), roleCommand(), authCommand()];
}
