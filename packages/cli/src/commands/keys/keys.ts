/** `put`, `get`, `del`, `watch`, `lock` and `elect`: the commands for the cluster's key-value store. */

import { type ChildProcess, spawn } from 'node:child_process';
import { constants } from 'node:os';
import { type Client, type Keys, type KeyValue, toText } from '@quorate/cluster/client';
import { type Command, Option } from 'commander';
import { leaseId, wholeNumber } from '../support/arguments.ts';
import { checkArgument } from '../support/input.ts';
import { writeError, writeOutput } from '../support/output.ts';
import { withSeconds } from '../support/terminal.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';
import {
  alsoHolding,
  applicationLock,
  coordinatorOn,
  type Held,
  type LockFlags,
  prefixOption,
} from './application-lock.ts';
import { showHolders } from './lock-holders.ts';

interface RangeFlags {
  readonly prefix: boolean;
  readonly to?: string;
}

const keysOf = (key: string, flags: RangeFlags): Keys =>
  flags.prefix ? { prefix: key } : flags.to === undefined ? key : { from: key, to: flags.to };

const shown = ({ key, value, ...rest }: KeyValue): object => ({ key: toText(key), value: toText(value), ...rest });
/** Prints tab-separated fields. A file or pipe gets raw bytes, so that binary keys and values are not altered. */
const printBytes = (...fields: readonly (string | Uint8Array)[]): boolean => {
  const line = fields.flatMap((field, at) => [Buffer.from(at === 0 ? '' : '\t'), Buffer.from(field)]);
  const bytes = Buffer.concat([...line, Buffer.from('\n')]);
  return process.stdout.isTTY ? writeOutput(bytes.toString()) : process.stdout.write(bytes);
};

const ranged = (command: Command): Command =>
  command
    .addOption(new Option('--prefix', 'all keys that start with <key>').default(false).conflicts('to'))
    .option('--to <key>', 'all keys from <key> up to, but not including, this key');

function putCommand(): Command {
  return clientCommand('put', 'set the value of a key', ['quorate put greeting hello', 'quorate put logo - < logo.png'])
    .argument('<key>')
    .argument('<value>', 'the value, or - to read it from standard input')
    .option('--lease <id>', 'attach the key to a lease', leaseId(0))
    .action(async (key: string, value: string, flags: ClientFlags & { lease?: number }) => {
      const bytes = value === '-' ? await readStandardInput() : checkArgument('the value', value);
      process.exitCode = await withClient(flags, async (client, signal) => {
        const { revision } = await client.put(key, bytes, {
          signal,
          ...(flags.lease === undefined ? {} : { lease: flags.lease }),
        });
        print(`revision ${revision}`);
        return 0;
      });
    });
}

function getCommand(): Command {
  return ranged(
    clientCommand('get', 'read a key or a range of keys; exits with 1 if none is found', [
      'quorate get greeting',
      'quorate get config/ --prefix --json',
    ]),
  )
    .argument('<key>')
    .option('--revision <number>', 'read as of this revision; 0 means the latest', wholeNumber(0), 0)
    .option('--limit <count>', 'maximum number of keys; 0 means no limit', wholeNumber(0), 0)
    .option('--serializable', 'read from one node without confirming with the leader; the result may be stale', false)
    .option('--keys-only', 'print only the keys', false)
    .option('--json', 'print one JSON object per key', false)
    .action(
      async (
        key: string,
        flags: ClientFlags &
          RangeFlags & { revision: number; limit: number; serializable: boolean; keysOnly: boolean; json: boolean },
      ) => {
        process.exitCode = await withClient(flags, async (client, signal) => {
          const { revision, limit, serializable, keysOnly } = flags;
          const { kvs } = await client.range(keysOf(key, flags), { revision, limit, serializable, keysOnly, signal });
          for (const kv of kvs) {
            if (flags.json) print(JSON.stringify(shown(kv)));
            else printBytes(kv.key, ...(keysOnly ? [] : [kv.value]));
          }
          return kvs.length > 0 ? 0 : 1;
        });
      },
    );
}

function deleteCommand(): Command {
  return ranged(clientCommand('del', 'delete a key or a range of keys'))
    .argument('<key>')
    .action(async (key: string, flags: ClientFlags & RangeFlags) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        const { deleted } = await client.delete(keysOf(key, flags), { signal });
        print(`${deleted} deleted`);
        return 0;
      });
    });
}

function watchCommand(): Command {
  return ranged(clientCommand('watch', 'print changes to a key or a range of keys until Ctrl-C'))
    .argument('<key>')
    .option('--from-revision <number>', 'replay changes starting at this revision', wholeNumber(0))
    .option('--json', 'print one JSON object per event', false)
    .action(async (key: string, flags: ClientFlags & RangeFlags & { fromRevision?: number; json: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        const from = flags.fromRevision === undefined ? {} : { fromRevision: flags.fromRevision };
        for await (const { events } of client.watch(keysOf(key, flags), { ...from, signal })) {
          for (const { type, kv } of events) {
            if (flags.json) print(JSON.stringify({ type, ...shown(kv) }));
            else printBytes(String(kv.modRevision), type, kv.key, ...(type === 'put' ? [kv.value] : []));
          }
        }
        return 0;
      });
    });
}

/**
 * Runs a program while a lock or leadership is held, and terminates it if that is lost. Without a program, waits for
 * Ctrl-C. Resolves with the exit status.
 */
async function whileHeld(held: Held, program: readonly string[], signal: AbortSignal): Promise<number> {
  const [command, ...rest] = program[0] === '--' ? program.slice(1) : program;
  if (command === undefined) {
    await new Promise<void>((resolve) => {
      held.signal.addEventListener('abort', () => resolve(), { once: true });
      signal.addEventListener('abort', () => resolve(), { once: true });
    });
    if (!held.signal.aborted || signal.aborted) return 0;
    writeError('quorate: the lock or leadership is no longer held\n');
    return 1;
  }
  const environment = { ...process.env, QUORATE_TOKEN: String(held.token), QUORATE_LOCK_KEY: held.key };
  const child = spawn(command, rest, { stdio: 'inherit', env: environment });
  const stop = (): void => {
    writeError('quorate: the lock is no longer held; stopping the program\n');
    child.kill('SIGTERM');
  };
  held.signal.addEventListener('abort', stop, { once: true });
  using _ = passSignalsOn(child);
  let status: number;
  try {
    status = await new Promise<number>((resolve) => {
      child.once('error', ({ code, message }: NodeJS.ErrnoException) => {
        const why = code === 'ENOENT' ? 'command not found' : message;
        writeError(`quorate: cannot run ${command}: ${why}\n`);
        resolve(NOT_RUN_STATUS);
      });
      child.once('exit', (code, killer) => resolve(code ?? 128 + (killer === null ? 0 : constants.signals[killer])));
    });
  } finally {
    held.signal.removeEventListener('abort', stop);
  }
  return held.signal.aborted && !signal.aborted ? 1 : status;
}

/** The exit status that shells use for a command that cannot be run. */
const NOT_RUN_STATUS = 127;
const PASSED_ON: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP'];

/**
 * Forwards signals to the child, which decides how to react. SIGINT is not forwarded in a terminal, where Ctrl-C
 * already reaches the child.
 */
function passSignalsOn(child: ChildProcess): Disposable {
  const inTerminal = [process.stdin, process.stdout, process.stderr].some(({ isTTY }) => isTTY === true);
  const passOn = (signal: NodeJS.Signals): void => {
    if (signal !== 'SIGINT' || !inTerminal) child.kill(signal);
  };
  for (const signal of PASSED_ON) process.on(signal, passOn);
  return {
    [Symbol.dispose]() {
      for (const signal of PASSED_ON) process.off(signal, passOn);
    },
  };
}

function lockCommand(): Command {
  return clientCommand('lock', "hold the application's and etcd's lock while a program runs, or until Ctrl-C", [
    'quorate lock backup -- ./backup.sh',
    'quorate lock backup --show',
  ])
    .argument('<name>')
    .argument('[program...]', 'program and arguments, after --; it receives the fencing token in QUORATE_TOKEN')
    .option('--ttl <seconds>', 'how long the lock stays held if this process crashes', wholeNumber(1), 10)
    .addOption(prefixOption())
    .option('--show', 'list the holder and the waiters instead; exits with 1 if the lock is free', false)
    .action(async (name: string, program: string[], flags: ClientFlags & LockFlags & { show: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        if (flags.show) return await showHolders(client, name, flags, signal);
        const waiting = `waiting for the lock (quorate lock ${name} --show lists its holder)`;
        await using shared = await coordinatorOn(client, flags);
        const second = applicationLock(shared, name, flags);
        await using first = await withSeconds(waiting, () => client.lock(name, { ttlSeconds: flags.ttl, signal }));
        await using lock = await withSeconds(waiting, () => alsoHolding(first, second, signal));
        if (program.length === 0) print(`${lock.key}\ntoken ${lock.token}`);
        // The `await` is needed, because the lock is released when this function returns.
        return await whileHeld(lock, program, signal);
      });
    });
}

function electCommand(): Command {
  return clientCommand('elect', 'campaign in a leader election and lead until Ctrl-C, or observe the leader')
    .argument('<name>')
    .argument('[value]', 'value that observers see while this process is the leader')
    .option('--observe', 'print each new leader instead of campaigning', false)
    .option('--ttl <seconds>', 'how long leadership lasts if this process crashes', wholeNumber(1), 10)
    .addOption(prefixOption())
    .action(async (name: string, value: string | undefined, flags: ClientFlags & LockFlags & { observe: boolean }) => {
      process.exitCode = await withClient(flags, (client, signal) =>
        flags.observe ? observe(client, name, signal) : lead(client, name, value ?? '', flags, signal),
      );
    });
}

async function observe(client: Client, name: string, signal: AbortSignal): Promise<number> {
  for await (const leader of client.election(name).observe({ signal })) {
    print(leader === undefined ? '(no leader)' : `${leader.token}\t${leader.text}`);
  }
  return 0;
}

async function lead(
  client: Client,
  name: string,
  value: string,
  flags: LockFlags,
  signal: AbortSignal,
): Promise<number> {
  await using shared = await coordinatorOn(client, flags);
  await using first = await client.election(name).campaign(value, { ttlSeconds: flags.ttl, signal });
  await using leadership = await alsoHolding(first, applicationLock(shared, name, flags), signal);
  print(`elected\ntoken ${leadership.token}`);
  return await whileHeld(leadership, [], signal);
}

async function readStandardInput(): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  for await (const chunk of process.stdin) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks);
}

export function keyCommands(): readonly Command[] {
  return [putCommand(), getCommand(), deleteCommand(), watchCommand(), lockCommand(), electCommand()];
}
