import type { IncomingMessage } from 'node:http';
import { type Audit, type Core, CoreError, type Principal } from '@quorate/cluster/core';
import { callerOf } from '@quorate/env/node';

const BASIC = /^Basic +([A-Za-z0-9+/=]+)$/i;

/** Results in status 401, which makes a browser prompt for a user name and password. */
export class LoginNeeded extends Error {}

/** Authenticates dashboard requests by HTTP Basic authentication, token or client certificate. */
export class Logins {
  readonly #core: Core;
  readonly #audit: Audit | undefined;

  /** Failed logins are reported to `audit`. */
  constructor(core: Core, audit?: Audit | undefined) {
    this.#audit = audit;
    this.#core = core;
  }

  /** Whether authentication is enabled. */
  get areNeeded(): boolean {
    return this.#core.users?.enabled === true;
  }

  /**
   * Returns the core with the requesting user's permissions. Rejects with `LoginNeeded` if the credentials are missing
   * or wrong.
   */
  async coreFor(request: IncomingMessage): Promise<Core> {
    return (await this.enter(request)).core;
  }

  /** Returns the requesting user, or undefined if authentication is disabled. Rejects with `LoginNeeded`. */
  async principalOf(request: IncomingMessage): Promise<Principal> {
    return this.areNeeded || this.#core.users?.isBehind === true ? this.#authenticate(request) : undefined;
  }

  /** Like `coreFor`, but also returns the user's name if authentication is enabled. */
  async enter(request: IncomingMessage): Promise<{ readonly core: Core; readonly user: string | undefined }> {
    const { users } = this.#core;
    if (users === undefined) return { core: this.#core, user: undefined };
    const who = await this.principalOf(request);
    return { core: users.as(who), user: typeof who === 'string' ? who : who?.name };
  }

  /** Authenticates the request, and sets the `token` header that etcd's API expects. Rejects with `LoginNeeded`. */
  async attachToken(request: IncomingMessage): Promise<void> {
    const who = await this.#authenticate(request);
    if (who !== undefined && typeof who !== 'string') request.headers['token'] = this.#core.users!.tokenFor(who);
  }

  async #authenticate({ headers, socket }: IncomingMessage): Promise<Principal> {
    const users = this.#core.users!;
    const { authorization } = headers;
    if (authorization === undefined) {
      const certificate = callerOf(socket)?.commonName;
      if (certificate !== undefined) return certificate;
      throw new LoginNeeded('authentication is enabled: log in with a user name and password');
    }
    const [, encoded] = BASIC.exec(authorization) ?? [];
    if (encoded === undefined) {
      if (users.accepts?.(authorization) === false) await users.catchUp?.();
      return users.callerOf(authorization);
    }
    const [, name = '', password = ''] = /^([^:]*):(.*)$/s.exec(Buffer.from(encoded, 'base64').toString()) ?? [];
    try {
      return await users.authenticate(name, password, socket.remoteAddress ?? '');
    } catch (error) {
      if (!(error instanceof CoreError) || error.code !== 'wrong-password') throw error;
      const address = socket.remoteAddress ?? '';
      this.#audit?.({ protocol: 'page', address, user: name, command: 'login', error: error.message });
      throw new LoginNeeded(error.message);
    }
  }
}
