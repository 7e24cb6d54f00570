import { EngineError } from './engine-error.ts';

/** Of etcd, Quorate and Consul; PostgreSQL; MySQL; Redis, also within a script; ZooKeeper. */
const DENIED =
  /permission denied|\(42501\)|\((?:1044|1142|1143|1227)\)|NOPERM|ACL failure|script can't (?:run|access)|^ZooKeeper: not allowed/i;

/** A right is missing, which says nothing against what was to be written. Scripts that revoke all and grant anew take rights away for a moment. */
export const isDenied = (error: unknown): boolean =>
  error instanceof EngineError && error.code === 'refused' && DENIED.test(error.message);
