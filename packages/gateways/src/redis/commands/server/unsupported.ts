/** What Redis has and this has not: whoever asks for it hears what does the same here. */
import { type Commands, unsupported } from '../command.ts';

const NO_FUNCTIONS = 'send the script with the command (EVAL)';
const NO_STREAMS =
  'a stream is in one order for all, which needs somebody who decides: use keys and watches of the cluster (etcdctl watch)';
const NO_FILE = 'data is not written to a file of its own here';
const NO_MASTER = 'no node follows another: every one takes reads and writes';

const REASONS: Readonly<Record<string, readonly string[]>> = {
  [NO_FUNCTIONS]: ['EVAL_RO', 'EVALSHA_RO', 'FCALL', 'FCALL_RO', 'FUNCTION'],
  [NO_STREAMS]: [
    ...['XADD', 'XREAD', 'XREADGROUP', 'XRANGE', 'XREVRANGE', 'XLEN', 'XTRIM', 'XDEL'],
    ...['XGROUP', 'XACK', 'XCLAIM', 'XAUTOCLAIM', 'XPENDING', 'XINFO'],
  ],
  [NO_FILE]: ['SAVE', 'BGSAVE', 'BGREWRITEAOF', 'LASTSAVE'],
  [NO_MASTER]: ['REPLICAOF', 'SLAVEOF', 'FAILOVER', 'SYNC', 'PSYNC'],
  'a node is stopped where it was started': ['SHUTDOWN'],
};

export const unsupportedCommands: Commands = Object.fromEntries(
  Object.entries(REASONS).flatMap(([reason, names]) =>
    names.map((name) => [name, unsupported(-1, `ERR ${name} is not there: ${reason}`)]),
  ),
);
