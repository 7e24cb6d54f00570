import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { Caller } from '../../protocol/users.ts';
import type { ReplicatedUsers } from '../machine/auth/replicated-users.ts';
import type { Passwords } from './passwords.ts';

/** How long a token is valid after it is issued, and on each member after its last use there. It matches etcd. */
const TOKEN_MS = 300_000;
/** Maximum number of tokens whose last use a member tracks. An evicted token is valid until its original expiry. */
const REMEMBERED_MAX = 10_000;

/** The clock by which tokens expire, in milliseconds since the Unix epoch. All members must agree on it. */
export interface TokenClock {
  now(): number;
}

interface Remembered {
  readonly caller: Caller;
  until: number;
}

/**
 * Issues and verifies signed tokens that hold the user's name, password generation and expiry time. All members share
 * the signing key, so any member accepts any token without storing it.
 */
export class Tokens {
  readonly #clock: TokenClock;
  readonly #users: () => ReplicatedUsers;
  readonly #passwords: Pick<Passwords, 'sign'>;
  readonly #used: Map<string, Remembered> = new Map();
  /** The key that the tokens in `#used` were signed with. */
  #secret = '';

  constructor(clock: TokenClock, users: () => ReplicatedUsers, passwords: Pick<Passwords, 'sign'>) {
    this.#clock = clock;
    this.#users = users;
    this.#passwords = passwords;
  }

  give({ name, generation }: Caller): string {
    const text = `${encodeURIComponent(name)}.${generation}.${Math.ceil(this.#clock.now() + TOKEN_MS)}`;
    return `${text}.${this.#passwords.sign(this.#users().secret, text)}`;
  }

  /** Returns the token's user. Whether that user still exists is checked with each request. */
  read(token: string): Caller | CoreError {
    const { secret } = this.#users();
    if (secret !== this.#secret) {
      this.#used.clear();
      this.#secret = secret;
    }
    const now = this.#clock.now();
    const known = this.#used.get(token);
    if (known !== undefined && now < known.until) {
      known.until = now + TOKEN_MS;
      return known.caller;
    }
    this.#used.delete(token);
    const caller = this.#verified(token);
    if (caller === undefined) return coreError('invalid-token');
    const [oldest] = this.#used.keys();
    if (this.#used.size >= REMEMBERED_MAX && oldest !== undefined) this.#used.delete(oldest);
    this.#used.set(token, { caller, until: now + TOKEN_MS });
    return caller;
  }

  #verified(token: string): Caller | undefined {
    const [, text, name, generation, end, signature] = /^((.*)\.(\d{1,15})\.(\d{1,15}))\.([^.]+)$/.exec(token) ?? [];
    if (this.#secret === '' || text === undefined || Number(end) < this.#clock.now()) return undefined;
    if (!isSame(this.#passwords.sign(this.#secret, text), signature!)) return undefined;
    return { name: decodeURIComponent(name!), generation: Number(generation) };
  }
}

/** Compares two strings in constant time. */
export function isSame(a: string, b: string): boolean {
  let difference = a.length ^ b.length;
  for (let i = 0; i < a.length; i++) difference |= a.charCodeAt(i) ^ b.charCodeAt(i);
  return difference === 0;
}
