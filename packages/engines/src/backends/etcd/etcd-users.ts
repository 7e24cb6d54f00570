import { randomBytes } from 'node:crypto';
import type { EtcdDataOptions } from './etcd-data.ts';
import { JsonCalls, type Refusal } from './json-calls.ts';

/** A role's permission, in the format of etcd's JSON API. */
export interface EtcdPermission {
  /** `READ`, `WRITE` or `READWRITE`. Default `READ`. */
  readonly permType?: string;
  /** The first key, in base64. */
  readonly key?: string;
  /** The end of the range, in base64. */
  readonly range_end?: string;
}

/** The users and roles of a cluster. */
export interface EtcdUsersState {
  readonly users: readonly { readonly name: string; readonly roles: readonly string[] }[];
  readonly roles: readonly { readonly name: string; readonly permissions: readonly EtcdPermission[] }[];
}

/** This role has every permission implicitly. */
const ROOT = 'root';

/**
 * Reads and copies the users and roles of an etcd-compatible cluster. Passwords cannot be read, not even as hashes.
 * With authentication enabled, every call needs `root`. Calls reject with an `EngineError`.
 */
export class EtcdUsers {
  readonly #calls: JsonCalls;

  constructor({ endpoints, credentials, tls }: EtcdDataOptions) {
    this.#calls = new JsonCalls(endpoints, credentials, tls);
  }

  /** Returns the number of users. */
  async count(): Promise<number> {
    const { users = [] } = (await this.#calls.ask('/v3/auth/user/list', {})) as { users?: readonly string[] };
    return users.length;
  }

  /** Returns all users and roles. */
  async read(): Promise<EtcdUsersState> {
    const { users = [] } = (await this.#calls.ask('/v3/auth/user/list', {})) as { users?: readonly string[] };
    const { roles = [] } = (await this.#calls.ask('/v3/auth/role/list', {})) as { roles?: readonly string[] };
    const state = { users: [] as EtcdUsersState['users'][number][], roles: [] as EtcdUsersState['roles'][number][] };
    for (const name of users) {
      const found = (await this.#calls.ask('/v3/auth/user/get', { name })) as { roles?: readonly string[] };
      state.users.push({ name, roles: found.roles ?? [] });
    }
    for (const name of roles) {
      const found = (await this.#calls.ask('/v3/auth/role/get', { role: name })) as {
        perm?: readonly EtcdPermission[];
      };
      // A permission without a key allows nothing in etcd, but would allow everything in Quorate.
      const permissions = (found.perm ?? []).filter(({ key }) => key !== undefined && key !== '');
      state.roles.push({ name, permissions: name === ROOT ? [] : permissions });
    }
    return state;
  }

  /**
   * Adds missing users, roles and permissions, and removes nothing. New users get a random password, because etcd 3.4
   * cannot later set one for a user created without.
   */
  async add({ users, roles }: EtcdUsersState): Promise<void> {
    const isThere = ({ message }: Refusal): boolean => /already exists/.test(message);
    for (const { name, permissions } of roles) {
      await this.#calls.ask('/v3/auth/role/add', { name }, {}, isThere);
      for (const perm of permissions) await this.#calls.ask('/v3/auth/role/grant', { name, perm });
    }
    for (const { name, roles: granted } of users) {
      const password = randomBytes(32).toString('base64url');
      await this.#calls.ask('/v3/auth/user/add', { name, password }, {}, isThere);
      for (const role of granted) await this.#calls.ask('/v3/auth/user/grant', { user: name, role });
    }
  }
}
