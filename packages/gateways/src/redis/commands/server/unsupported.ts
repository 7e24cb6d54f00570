/** Redis commands that are not supported. Each error gives the reason or an alternative. */
import { type Commands, unsupported } from '../command.ts';

const NO_FUNCTIONS = 'use EVAL';
const NO_STREAMS = 'streams need a total order of writes; use cluster keys and watches (etcdctl watch)';
const NO_FILE = 'there is no RDB or AOF file';
const NO_PRIMARY = 'there is no primary, and every node accepts reads and writes';

const REASONS: Readonly<Record<string, readonly string[]>> = {
  [NO_FUNCTIONS]: ['EVAL_RO', 'EVALSHA_RO', 'FCALL', 'FCALL_RO', 'FUNCTION'],
  [NO_STREAMS]: [
    ...['XADD', 'XREAD', 'XREADGROUP', 'XRANGE', 'XREVRANGE', 'XLEN', 'XTRIM', 'XDEL'],
    ...['XGROUP', 'XACK', 'XCLAIM', 'XAUTOCLAIM', 'XPENDING', 'XINFO'],
  ],
  [NO_FILE]: ['SAVE', 'BGSAVE', 'BGREWRITEAOF', 'LASTSAVE'],
  [NO_PRIMARY]: ['REPLICAOF', 'SLAVEOF', 'FAILOVER', 'SYNC', 'PSYNC'],
  "stop the node's process instead": ['SHUTDOWN'],
};

export const unsupportedCommands: Commands = Object.fromEntries(
  Object.entries(REASONS).flatMap(([reason, names]) =>
    names.map((name) => [name, unsupported(-1, `ERR ${name} is not supported: ${reason}`)]),
  ),
);
