import { toInteger } from '../../data/numbers.ts';
import { ErrorReply } from '../../resp/reply.ts';
import { syntaxError } from '../command.ts';

/** Splits arguments of the form `numkeys key [key …] …`. */
export function countedKeys([count, ...args]: readonly Uint8Array[]): {
  readonly keys: readonly Uint8Array[];
  readonly rest: readonly Uint8Array[];
} {
  const wanted = toInteger(count!);
  if (wanted < 1) throw new ErrorReply('ERR numkeys should be greater than 0');
  if (wanted > args.length) throw syntaxError();
  return { keys: args.slice(0, wanted), rest: args.slice(wanted) };
}
