import { EngineError } from './engine-error.ts';

/** Of etcd, Quorate and Consul; PostgreSQL; MySQL, also for a password that has expired; Redis, also within a script; ZooKeeper. */
const DENIED =
  /permission denied|\(42501\)|\((?:1044|1142|1143|1227|1820)\)|NOPERM|ACL failure|script can't (?:run|access)|^ZooKeeper: not allowed/i;

/** Of `certificateFault`, and of a proxy before etcd or Consul. Other connections may be let through. */
const UNTRUSTED = /the certificate of |asks for a certificate|does not speak TLS|^etcd: status 40[13] |: give a token/;

/** A right is missing, which says nothing against what was to be written. Scripts that revoke all and grant anew take rights away for a moment. */
export function isDenied(error: unknown): boolean {
  if (!(error instanceof EngineError)) return false;
  // PostgreSQL passes over a schema that the user may not use. A missing `quorate_expiry` speaks of older tables, and stays.
  if (error.code === 'not-prepared') return !error.message.includes('quorate_expiry');
  return error.code === 'refused' && (DENIED.test(error.message) || UNTRUSTED.test(error.message));
}

/** For so long a caller waits for such a right, when his work has been done. */
export const DENIED_MS = 5000;
