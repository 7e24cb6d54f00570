/**
 * Credentials of simulated clients. Administrative clients log in as root. The others log in as ordinary users, whose
 * roles are granted and revoked during the run.
 */

export interface Login {
  readonly user: string;
  readonly password: string;
}

export const ROOT: Login = { user: 'root', password: 'of root' };

/** Returns the credentials of ordinary user `nth`, counting from 1. */
export function userOf(nth: number): Login {
  return { user: `u${nth}`, password: `of u${nth}` };
}

const ORDINARY = /^(?:c|lessee|locker|watchers)(\d*)$/;

/** Returns the credentials of a client, or undefined in a run without users. */
export function loginOf(client: string, users: number): Login | undefined {
  if (users === 0) return undefined;
  const nth = ORDINARY.exec(client)?.[1];
  return nth === undefined ? ROOT : userOf(1 + (Number(nth) % users));
}
