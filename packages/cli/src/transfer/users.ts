import type { EtcdUsers } from '@quorate/engines/etcd';
import { TransferError } from './transfer-error.ts';

export interface UsersOptions {
  readonly names: { readonly source: string; readonly target: string };
  /** The commands that set a password and enable authentication in the target, for messages. */
  readonly commands: { readonly password: string; readonly enable: string };
  /** Whether to copy the users. Otherwise their existence is only reported. */
  readonly wanted: boolean;
  /** Resume an interrupted transfer: the target may already have some of the users. */
  readonly resume: boolean;
  readonly dryRun: boolean;
  readonly notice: (text: string) => void;
}

export interface CopiedUsers {
  readonly users: number;
  readonly roles: number;
}

type Users = Pick<EtcdUsers, keyof EtcdUsers>;

/**
 * Copies users and roles, or reports that some exist. Passwords are not copied, because no running cluster exposes
 * them.
 */
export async function copyUsers(source: Users, target: Users, options: UsersOptions): Promise<CopiedUsers | undefined> {
  const { names, commands, notice } = options;
  if (!options.wanted) {
    // Keys can still be copied if the caller may not list users, or the server does not support them.
    const count = await source.count().catch(() => 0);
    if (count > 0)
      notice(
        `${names.source} has ${count} users, which are not copied: add --users to copy them without passwords, or restore a snapshot to keep the passwords`,
      );
    return undefined;
  }
  const state = await source.read();
  const there = await target.count();
  if (there > 0 && !options.resume)
    throw new TransferError(
      `${names.target} already has ${there} users: omit --users, or add --continue to copy only what is missing`,
    );
  const copied = { users: state.users.length, roles: state.roles.length };
  const what = `${copied.users} users and ${copied.roles} roles`;
  if (options.dryRun) notice(`would copy ${what}, without passwords`);
  else {
    await target.add(state);
    notice(`copied ${what}, without passwords: set each with ${commands.password}, then run ${commands.enable}`);
  }
  return copied;
}
