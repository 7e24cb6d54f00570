import { bytesFromBinary } from '@quorate/patterns/base';
import type { ConsistentKeys } from '../../consistent/consistent-keys.ts';
import { toBinary } from '../../data/keyspace.ts';
import { toInteger } from '../../data/numbers.ts';
import type { Budget } from '../../lua/budget.ts';
import { Interpreter } from '../../lua/interpreter.ts';
import type { Block } from '../../lua/syntax.ts';
import type { ScriptValue } from '../../lua/table.ts';
import { fromReply, toReply } from '../../lua/values.ts';
import { ErrorReply, estimateReplyBytes, OK, type Reply } from '../../resp/reply.ts';
import { STRING_BYTE } from '../../work/cost.ts';
import { type Command, type CommandContext, type Commands, checkArity, consistentKeyHint } from '../command.ts';

/** The overhead of a command and of each argument, as bytes of a script's budget. */
const CALL_BYTES = 8 * 1024;
const ARGUMENT_BYTES = 1024;

const NEEDS_CONSISTENT_KEYS = 'ERR scripts need coordination, but every node accepts writes independently: ';
const ALTERNATIVE = 'use a cluster transaction (etcdctl txn), or move the logic to your application';

/** Defines the scripting commands. A script runs on consistent keys, and its writes are applied atomically. */
export function scripting(table: () => Commands): Commands {
  const evaluate = (find: (consistent: ConsistentKeys, script: Uint8Array) => Block): Command => ({
    arity: -3,
    needsCore: () => true,
    cost: (args) => args.length,
    run: async ([script, count, ...rest], context) => {
      const { consistent } = context.gateway;
      if (consistent === undefined || !context.keyspace.isLinearizable)
        throw new ErrorReply(NEEDS_CONSISTENT_KEYS + consistentKeyHint(context.gateway) + ALTERNATIVE);
      const block = find(consistent, script!);
      const keyCount = toInteger(count!);
      if (keyCount > rest.length) throw new ErrorReply("ERR Number of keys can't be greater than number of args");
      const texts = rest.map(toBinary);
      const [keys, args] = [texts.slice(0, keyCount), texts.slice(keyCount)];
      const interpreter = new Interpreter((words, budget) => callCommand(table(), words, keys, context, budget));
      return toReply(await interpreter.run(block, { KEYS: keys, ARGV: args }));
    },
  });
  return {
    EVAL: evaluate(({ scripts }, source) => scripts.find(scripts.load(source))!),
    EVALSHA: evaluate(({ scripts }, digest) => {
      const script = scripts.find(toBinary(digest));
      if (script === undefined) throw new ErrorReply('NOSCRIPT No matching script. Please use EVAL.');
      return script;
    }),
    SCRIPT: { arity: -2, run: scriptCommand },
  };
}

async function callCommand(
  table: Commands,
  [name = '', ...texts]: readonly string[],
  keys: readonly string[],
  context: CommandContext,
  budget: Budget,
): Promise<ScriptValue> {
  const given = name.toUpperCase();
  const args = texts.map((text) => bytesFromBinary(text));
  const access = given.startsWith('EVAL') ? undefined : context.gateway.consistent!.accessOf(given, args);
  if (given !== 'TIME' && (access === undefined || !access.keys.every((key) => keys.includes(key))))
    throw new ErrorReply(
      `ERR the script cannot call '${name.slice(0, 50)}': it can only access its declared keys (KEYS) and TIME`,
    );
  const command = table[given]!;
  checkArity(command, name, args);
  const cost = command.cost?.(args, { keyspace: context.keyspace, sizeOf: () => 0 }) ?? 0;
  budget.spend(CALL_BYTES + args.length * ARGUMENT_BYTES + cost / STRING_BYTE);
  const reply = await command.run(args, context);
  budget.spend(estimateReplyBytes(reply));
  if (reply instanceof ErrorReply) throw reply;
  return fromReply(reply ?? null);
}

function scriptCommand(
  [subcommand, ...args]: readonly Uint8Array[],
  { gateway: { consistent } }: CommandContext,
): Reply {
  if (consistent === undefined) throw new ErrorReply(NEEDS_CONSISTENT_KEYS + ALTERNATIVE);
  const { scripts } = consistent;
  switch (toBinary(subcommand!).toUpperCase()) {
    case 'LOAD':
      if (args.length !== 1) throw new ErrorReply("ERR wrong number of arguments for 'script|load' command");
      return scripts.load(args[0]!);
    case 'EXISTS':
      return args.map((digest) => (scripts.find(toBinary(digest)) === undefined ? 0 : 1));
    case 'FLUSH':
      scripts.clear();
      return OK;
    default:
      throw new ErrorReply('ERR unknown subcommand: SCRIPT supports LOAD, EXISTS and FLUSH');
  }
}
