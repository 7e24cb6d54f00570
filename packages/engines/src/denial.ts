import { EngineError } from './engine-error.ts';

/** Of etcd, Quorate and Consul; PostgreSQL; MySQL, also for a password that has expired; Redis, also within a script; ZooKeeper. */
const DENIED =
  /permission denied|\(42501\)|\((?:1044|1142|1143|1227|1820)\)|NOPERM|ACL failure|script can't (?:run|access)|^ZooKeeper: not allowed/i;

/** Of `certificateFault`, and of a proxy before etcd or Consul. Other connections may be let through. */
const UNTRUSTED = /the certificate of |asks for a certificate|does not speak TLS|^etcd: status 40[13] |: give a token/;

const TOO_LARGE = /too (?:large|big)|: keep less in one|\((?:1153|54000)\)/i;

/** No engine is known to take less, unless it is told to. */
export const LARGE_BYTES = 32_768;

/**
 * A refusal that says nothing against the `bytes` that were to be written, so that they are worth offering again: scripts that revoke all and grant anew take rights away for a
 * moment. No list has all words of servers and proxies: unknown ones are laid to the size only of what is large.
 */
export function isDenied(error: unknown, bytes: number = 0): boolean {
  if (!(error instanceof EngineError)) return false;
  // PostgreSQL passes over a schema that the user may not use. A missing `quorate_expiry` speaks of older tables, and stays.
  if (error.code === 'not-prepared') return !error.message.includes('quorate_expiry');
  const { code, message } = error;
  if (code !== 'refused') return false;
  return DENIED.test(message) || UNTRUSTED.test(message) || (bytes < LARGE_BYTES && !TOO_LARGE.test(message));
}

/** Any other refusal. */
export const isTooLarge = (error: unknown, bytes: number): error is EngineError =>
  error instanceof EngineError && error.code === 'refused' && !isDenied(error, bytes);

/** For so long a caller waits for such a refusal to pass, when his work has been done. */
export const DENIED_MS = 5000;
