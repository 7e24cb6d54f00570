/**
 * Limits the work of commands that must run without interruption.
 *
 * Costs are in units of one element read, about 2 µs. A command or transaction that would exceed `COST_MAX` is sliced
 * if it can be, and otherwise rejected before it changes anything.
 */
import { extractKeys, keySpecOf } from '../commands/key-specs.ts';
import { type Keyspace, toBinary } from '../data/keyspace.ts';
import { ErrorReply } from '../resp/reply.ts';

/** About 50 ms. */
export const COST_MAX: number = 25_000;
export const ELEMENT_WRITE: number = 5;
export const KEY_READ: number = 3;
export const KEY_WRITE: number = 10;
/** Per element of a collection that is deleted or replaced as a whole. */
export const ELEMENT_CLEAR: number = 2;
/** Per byte of a string that is copied or scanned. */
export const STRING_BYTE: number = 1 / 1024;

const LIMIT = 'the limit is 2,500 written keys, 5,000 written elements, 25,000 read elements or 24 MB of strings';
/** Commands that discard the previous value of all their keys, or of the first one. */
const REPLACES_ALL = /^(DEL|UNLINK|M?SET|P?SETEX|COPY|RENAME)$/;
const REPLACES_FIRST = /STORE$|^BITOP$/;

/** What a command's `cost` function can inspect. */
export interface CostContext {
  readonly keyspace: Keyspace;
  /** An upper bound of the elements in a key, including those that earlier commands of the transaction add. */
  sizeOf(key: Uint8Array): number;
}

export interface Costed {
  /** The work beyond accessing the keys. */
  cost?(args: readonly Uint8Array[], context: CostContext): number;
}

interface Invocation {
  readonly name: string;
  readonly command: Costed;
  readonly args: readonly Uint8Array[];
}

/** Throws if a command is too expensive to run in one piece. */
export function checkCost(name: string, command: Costed, args: readonly Uint8Array[], keyspace: Keyspace): void {
  const isCheap = command.cost === undefined && args.length * KEY_WRITE <= COST_MAX && !keyspace.hasLargeValues;
  if (isCheap || totalCost([{ name, command, args }], keyspace) <= COST_MAX) return;
  throw new ErrorReply(`ERR this command would block the node for too long (${LIMIT}): work in smaller parts`);
}

/** Throws if a transaction is too expensive. */
export function checkTransactionCost(commands: readonly Invocation[], keyspace: Keyspace): void {
  if (totalCost(commands, keyspace) > COST_MAX)
    throw new ErrorReply(`EXECABORT this transaction would block the node for too long (${LIMIT}): split it`);
}

/** Stops counting above `COST_MAX`. */
function totalCost(commands: readonly Invocation[], keyspace: Keyspace): number {
  const added = new Map<string, number>();
  const sizeOf = (key: Uint8Array): number => {
    const name = toBinary(key);
    return keyspace.cellCount(name) + (added.get(name) ?? 0);
  };
  let total = 0;
  for (const { name, command, args } of commands) {
    const spec = keySpecOf(name);
    const keys = spec === undefined ? [] : extractKeys(spec, args);
    const writes = spec?.reads === false;
    // A write of several keys is charged in full only if it writes them all.
    const writtenKeys = !writes ? [] : REPLACES_FIRST.test(name) ? keys.slice(0, 1) : keys;
    total += writtenKeys.length * KEY_WRITE + (keys.length - writtenKeys.length) * KEY_READ;
    // The first few other arguments are options and values, which the cost of the key includes.
    total += spec?.step === 2 ? 0 : Math.max(spec === undefined ? 1 : 0, args.length - keys.length - 5) / 5;
    if (total > COST_MAX) break;
    const own = ownCost(command, args, { keyspace, sizeOf });
    total += own;
    if (REPLACES_ALL.test(name) || REPLACES_FIRST.test(name))
      for (const key of writtenKeys) total += Math.max(0, sizeOf(key) - 3) * ELEMENT_CLEAR;
    if (total > COST_MAX) break;
    if (own > 0 && commands.length > 1 && !/REM|POP|TRIM|DEL|SET[BR]|APPEND/.test(name))
      for (const key of writtenKeys.map(toBinary)) added.set(key, (added.get(key) ?? 0) + own / ELEMENT_WRITE);
  }
  return total;
}

function ownCost(command: Costed, args: readonly Uint8Array[], context: CostContext): number {
  try {
    return command.cost?.(args, context) ?? 0;
  } catch (error) {
    // The command will report the invalid argument or the wrong type itself.
    if (error instanceof ErrorReply) return 0;
    throw error;
  }
}
