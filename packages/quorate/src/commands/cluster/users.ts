/** `user …`, `role …`, `auth …`: who may do what. */
import { readFileSync } from 'node:fs';
import { prefixEnd, toBytes, toText } from '@quorate/cluster/client';
import type { Permission, UserChange } from '@quorate/cluster/core';
import { Argument, Command, Option } from 'commander';
import { SettingsError } from '../../config/settings-error.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';

interface NewPasswordFlags extends ClientFlags {
  readonly newPasswordFile?: string;
  readonly withoutPassword?: boolean;
}

/** A command that makes one change, and says so. */
async function change(flags: ClientFlags, asked: UserChange, done: string): Promise<void> {
  process.exitCode = await withClient(flags, async (client, signal) => {
    await client.cluster.changeUsers(asked, { signal });
    print(done);
    return 0;
  });
}

const newPassword = (): Option =>
  new Option('--new-password-file <file>', 'holds the new password; - : the standard input').default('-');

function passwordFrom({ newPasswordFile = '-' }: NewPasswordFlags): string {
  if (newPasswordFile === '-' && process.stdin.isTTY) process.stderr.write('new password, then Enter and Ctrl-D: ');
  const password = readFileSync(newPasswordFile === '-' ? 0 : newPasswordFile, 'utf8').replace(/\r?\n$/, '');
  if (password === '') throw new SettingsError('the new password is empty');
  return password;
}

function userCommand(): Command {
  const user = new Command('user').description('who may ask for something');
  user.addCommand(
    clientCommand('add', 'a new user, who may do nothing yet', ['quorate user add anna < password.txt'])
      .argument('<name>')
      .addOption(newPassword())
      .option('--without-password', 'known by the common name of a certificate alone', false)
      .action((name: string, flags: NewPasswordFlags) => {
        const password = flags.withoutPassword === true ? undefined : passwordFrom(flags);
        return change(flags, { action: 'add-user', user: name, password }, `user ${name} added`);
      }),
  );
  user.addCommand(
    clientCommand('delete', 'what he was allowed ends at once')
      .argument('<name>')
      .action((name: string, flags: ClientFlags) =>
        change(flags, { action: 'delete-user', user: name }, `user ${name} deleted`),
      ),
  );
  user.addCommand(
    clientCommand('password', 'another password: whoever has said the old one has to come again')
      .argument('<name>')
      .addOption(newPassword())
      .action((name: string, flags: NewPasswordFlags) =>
        change(
          flags,
          { action: 'change-password', user: name, password: passwordFrom(flags) },
          `user ${name} has another password`,
        ),
      ),
  );
  for (const [name, action, done] of [
    ['grant', 'grant-role', 'has now the role'],
    ['revoke', 'revoke-role', 'no longer has the role'],
  ] as const) {
    user.addCommand(
      clientCommand(name, name === 'grant' ? 'give a user a role' : 'take a role from a user')
        .argument('<name>')
        .argument('<role>')
        .action((who: string, role: string, flags: ClientFlags) =>
          change(flags, { action, user: who, role }, `user ${who} ${done} ${role}`),
        ),
    );
  }
  user.addCommand(
    clientCommand('list', 'show all users, each with his roles').action(async (flags: ClientFlags) => {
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

/** `<key> [end]`, as `get` takes them. */
function onRange(command: Command): Command {
  return command
    .argument('<key>')
    .argument('[end]', 'the first key that does not belong to it')
    .option('--prefix', 'all keys that begin so', false)
    .option('--from-key', 'all keys from there on', false);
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
  const role = new Command('role').description('what users may do');
  for (const [name, action, done] of [
    ['add', 'add-role', 'added'],
    ['delete', 'delete-role', 'deleted'],
  ] as const) {
    role.addCommand(
      clientCommand(name, name === 'add' ? 'a new role, without permissions' : 'also for those who have it')
        .argument('<name>')
        .action((which: string, flags: ClientFlags) => change(flags, { action, role: which }, `role ${which} ${done}`)),
    );
  }
  role.addCommand(
    onRange(
      clientCommand('permit', 'let a role read or write keys', ['quorate role permit shop read-write shop/ --prefix'])
        .argument('<role>')
        .addArgument(new Argument('<access>').choices(['read', 'write', 'read-write'])),
    ).action((which: string, access: Permission['access'], key: string, end: string | undefined, flags: RangeFlags) =>
      change(
        flags,
        { action: 'permit', role: which, permission: { access, ...rangeOf(key, end, flags) } },
        `role ${which} has the permission`,
      ),
    ),
  );
  role.addCommand(
    onRange(clientCommand('forbid', 'take a permission back, named by its range').argument('<role>')).action(
      (which: string, key: string, end: string | undefined, flags: RangeFlags) =>
        change(
          flags,
          { action: 'forbid', role: which, permission: { access: 'read', ...rangeOf(key, end, flags) } },
          `role ${which} no longer has the permission`,
        ),
    ),
  );
  role.addCommand(
    clientCommand('list', 'show all roles, each permission on a line').action(async (flags: ClientFlags) => {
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
  const auth = new Command('auth').description('whether requests need a name');
  auth.addCommand(
    clientCommand('enable', 'from now on they do; the user root must be there, with the role root').action(
      (flags: ClientFlags) => change(flags, { action: 'enable' }, 'requests need a name from now on'),
    ),
  );
  auth.addCommand(
    clientCommand('disable', 'whoever reaches a port may do everything again').action((flags: ClientFlags) =>
      change(flags, { action: 'disable' }, 'whoever reaches a port may do everything now'),
    ),
  );
  return auth;
}

export function userCommands(): readonly Command[] {
  return [userCommand(), roleCommand(), authCommand()];
}
