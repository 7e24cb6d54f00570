/** `quorate kv`: the commands for the transactional key-value store. */

import { once } from 'node:events';
import type { KvEntryMaybe, KvKey } from '@quorate/cluster/kv';
import { Command } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { seconds, wholeNumber } from '../support/arguments.ts';
import { textOf } from '../support/input.ts';
import { writeOutput } from '../support/output.ts';
import { withSeconds } from '../support/terminal.ts';
import { print } from '../support/with-client.ts';
import { backupCommands } from './backup-commands.ts';
import { formatKey, formatValue, parseKey, parseValue } from './notation.ts';
import { storeCommand, withStore } from './store-command.ts';

const KEY = 'a path such as accounts/ann, or a JSON array such as ["users",1]';
const PREFIX = 'only keys that extend this key';
const JSON_FLAG = ['--json', 'print one JSON object per key, with its versionstamp', false] as const;

function lineOf(entry: KvEntryMaybe, asJson: boolean): string {
  const { key, value, versionstamp } = entry;
  if (asJson)
    return `{"key":${formatValue(key)},"value":${formatValue(value)},"versionstamp":${JSON.stringify(versionstamp)}}`;
  return `${formatKey(key)}\t${versionstamp === null ? '(absent)' : formatValue(value)}`;
}

/** Waits for a slow reader, so that a long list is not buffered in memory. */
async function printPaced(line: string, signal: AbortSignal): Promise<void> {
  if (!writeOutput(`${line}\n`)) await once(process.stdout, 'drain', { signal });
}

const getCommand = (): Command =>
  storeCommand('get', 'print the value of a key as JSON; exits with 1 if it does not exist', [
    'quorate kv get accounts/ann',
  ])
    .argument('<key>', KEY, parseKey)
    .option(...JSON_FLAG)
    .action((key: KvKey, flags: { json: boolean }, command: Command) =>
      withStore(command, async (kv, signal) => {
        const entry = await kv.get(key, { signal });
        if (flags.json) print(lineOf(entry, true));
        else if (entry.versionstamp !== null) print(formatValue(entry.value));
        return entry.versionstamp === null ? 1 : 0;
      }),
    );

const setCommand = (): Command =>
  storeCommand('set', 'set the value of a key, and print the versionstamp', [
    'quorate kv set accounts/ann 100',
    `quorate kv set '["users",1]' '{"name":"Ann"}' --ttl 3600`,
  ])
    .argument('<key>', KEY, parseKey)
    .argument('<value>', 'JSON or plain text, or - to read it from standard input')
    .option('--string', 'store the value as text even if it is valid JSON', false)
    .option('--ttl <seconds>', 'delete the key after this time', seconds)
    .action(async (key: KvKey, given: string, flags: { string: boolean; ttl?: number }, command: Command) => {
      const input = await textOf(given);
      const value = flags.string ? input : parseArgument(input);
      const expireIn = flags.ttl === undefined ? undefined : flags.ttl * 1000;
      await withStore(
        command,
        async (kv, signal) => void print((await kv.set(key, value, { expireIn, signal })).versionstamp),
      );
    });

function parseArgument(input: string): unknown {
  try {
    return parseValue(input);
  } catch (error) {
    throw new SettingsError((error as Error).message);
  }
}

const deleteCommand = (): Command =>
  storeCommand('delete', 'delete a key, or all keys under it', ['quorate kv delete sessions --under'])
    .argument('<key>', KEY, parseKey)
    .option('--under', 'delete the keys that extend <key> instead, in batches; [] stands for all keys', false)
    .action((key: KvKey, flags: { under: boolean }, command: Command) =>
      withStore(command, async (kv, signal) => {
        if (!flags.under) return void (await kv.delete(key, { signal }));
        return void print(
          `${await withSeconds('deleting', () => kv.deleteRange({ prefix: key }, { signal }))} deleted`,
        );
      }),
    );

interface ListFlags {
  readonly limit?: number;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly json: boolean;
}

const listCommand = (): Command =>
  storeCommand('list', 'list keys and values in order, from one snapshot', ['quorate kv list accounts --limit 10'])
    .argument('[prefix]', PREFIX, parseKey)
    .option('--limit <count>', 'maximum number of keys', wholeNumber(1))
    .option('--reverse', 'list in descending order', false)
    .option('--keys-only', 'print only the keys', false)
    .option(...JSON_FLAG)
    .action((prefix: KvKey | undefined, { limit, reverse, keysOnly, json }: ListFlags, command: Command) =>
      withStore(command, (kv, signal) =>
        kv.snapshot(async (snapshot): Promise<undefined> => {
          const [selector, options] = [{ prefix: prefix ?? [] }, { limit, reverse, signal }];
          if (!keysOnly)
            for await (const entry of snapshot.list(selector, options)) await printPaced(lineOf(entry, json), signal);
          else
            for await (const key of snapshot.keys(selector, options))
              await printPaced(json ? formatValue({ key }) : formatKey(key), signal);
        }),
      ),
    );

const countCommand = (): Command =>
  storeCommand('count', 'count keys', ['quorate kv count accounts'])
    .argument('[prefix]', PREFIX, parseKey)
    .action((prefix: KvKey | undefined, _: unknown, command: Command) =>
      withStore(command, async (kv, signal) => {
        print(String(await withSeconds('counting', () => kv.count({ prefix: prefix ?? [] }, { signal }))));
        return 0;
      }),
    );

const watchCommand = (): Command =>
  storeCommand('watch', 'print the values of up to 10 keys, and then their changes', [
    'quorate kv watch flags/checkout',
  ])
    .argument('<key...>', KEY, (each: string, keys: readonly KvKey[] = []) => [...keys, parseKey(each)])
    .option(...JSON_FLAG)
    .action((keys: KvKey[], flags: { json: boolean }, command: Command) =>
      withStore(command, async (kv, signal) => {
        // A watch retries for ever, so find out first whether the store can be reached at all.
        await kv.getMany(keys, { signal });
        let previous: readonly KvEntryMaybe[] = [];
        for await (const entries of kv.watch(keys, { signal })) {
          for (const [at, entry] of entries.entries())
            if (entry.versionstamp !== previous[at]?.versionstamp) await printPaced(lineOf(entry, flags.json), signal);
          previous = entries;
        }
        return 0;
      }),
    );

export function kvCommand(): Command {
  const command = new Command('kv').description('read, write, back up and restore the transactional key-value store');
  const subcommands = [getCommand(), setCommand(), deleteCommand(), listCommand(), countCommand(), watchCommand()];
  for (const subcommand of [...subcommands, ...backupCommands()]) command.addCommand(subcommand);
  return command;
}
