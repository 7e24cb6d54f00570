import { bytesFromBinary } from '@quorate/patterns/base';
import type { Consistent } from '../../consistent/consistent-keys.ts';
import { nameOf } from '../../data/keyspace.ts';
import { wholeNumberOf } from '../../data/numbers.ts';
import { Machine } from '../../lua/interpreter.ts';
import type { Block } from '../../lua/syntax.ts';
import { fromReply, type ScriptValue, toReply } from '../../lua/values.ts';
import { OK, Refusal, type Reply } from '../../resp/reply.ts';
import { beginWith, type Caller, type Command, type Commands, checkCount } from '../command.ts';

const NOT_ELSEWHERE =
  'ERR a script changes what only one may change at a time, and here every node answers by itself: ';
const OR_CLUSTER = 'use a transaction of the cluster (etcdctl txn), or run it in your application';

/** `EVAL` and the like, for keys of the core: what a script does there is done at once, or not at all. */
export function scripting(table: () => Commands): Commands {
  const evaluate = (find: (consistent: Consistent, script: Uint8Array) => Block): Command => ({
    arity: -3,
    needsCore: () => true,
    run: async ([script, count, ...rest], caller) => {
      const { consistent } = caller.port;
      if (consistent === undefined || !caller.keyspace.decides)
        throw new Refusal(NOT_ELSEWHERE + beginWith(caller.port) + OR_CLUSTER);
      const found = find(consistent, script!);
      const keyCount = wholeNumberOf(count!);
      if (keyCount > rest.length) throw new Refusal("ERR Number of keys can't be greater than number of args");
      const texts = rest.map(nameOf);
      const [keys, args] = [texts.slice(0, keyCount), texts.slice(keyCount)];
      const machine = new Machine((asked) => ask(table(), asked, keys, caller));
      return toReply(await machine.run(found, { KEYS: keys, ARGV: args }));
    },
  });
  return {
    EVAL: evaluate(({ scripts }, source) => scripts.find(scripts.load(source))!),
    EVALSHA: evaluate(({ scripts }, digest) => {
      const script = scripts.find(nameOf(digest));
      if (script === undefined) throw new Refusal('NOSCRIPT No matching script. Please use EVAL.');
      return script;
    }),
    SCRIPT: { arity: -2, run: manage },
  };
}

async function ask(
  table: Commands,
  [name = '', ...texts]: readonly string[],
  keys: readonly string[],
  caller: Caller,
): Promise<ScriptValue> {
  const given = name.toUpperCase();
  const args = texts.map((text) => bytesFromBinary(text));
  const work = given.startsWith('EVAL') ? undefined : caller.port.consistent!.workOf(given, args);
  if (given !== 'TIME' && (work === undefined || !work.keys.every((key) => keys.includes(key))))
    throw new Refusal(
      `ERR the script asks for '${name.slice(0, 50)}': it may ask for the keys that it was given (KEYS), and for TIME`,
    );
  const command = table[given]!;
  checkCount(command, name, args);
  const reply = await command.run(args, caller);
  if (reply instanceof Refusal) throw reply;
  return fromReply(reply ?? null);
}

function manage([what, ...args]: readonly Uint8Array[], { port: { consistent } }: Caller): Reply {
  if (consistent === undefined) throw new Refusal(NOT_ELSEWHERE + OR_CLUSTER);
  const { scripts } = consistent;
  switch (nameOf(what!).toUpperCase()) {
    case 'LOAD':
      if (args.length !== 1) throw new Refusal("ERR wrong number of arguments for 'script|load' command");
      return scripts.load(args[0]!);
    case 'EXISTS':
      return args.map((digest) => (scripts.find(nameOf(digest)) === undefined ? 0 : 1));
    case 'FLUSH':
      scripts.clear();
      return OK;
    default:
      throw new Refusal('ERR of SCRIPT there are LOAD, EXISTS and FLUSH');
  }
}
