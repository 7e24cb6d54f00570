/** `txn`: runs a conditional transaction. */
import { createInterface } from 'node:readline/promises';
import { buffer } from 'node:stream/consumers';
import { type Compare, type Transaction, type TxnOperation, type TxnResponse, toText } from '@quorate/cluster/client';
import { checkDecoded, decodeText } from '@quorate/env/node';
import type { Command } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';
import { parseComparison, parseOperation, parseTransaction } from './txn-parser.ts';

interface TxnFlags extends ClientFlags {
  readonly if: readonly Compare[];
  readonly then: readonly TxnOperation[];
  readonly else: readonly TxnOperation[];
  readonly json: boolean;
}

const PARTS = [
  'comparisons, all of which must succeed (end with an empty line):',
  'operations on success:',
  'operations on failure:',
];

const each =
  <T>(parse: (text: string) => T) =>
  (text: string, before: readonly T[]): readonly T[] => [...before, parse(text)];

export function txnCommand(): Command {
  return clientCommand('txn', 'compare and update keys atomically; exits with 1 if a comparison fails', [
    `quorate txn --if 'version("leader") = 0' --then 'put leader me' --else 'get leader'`,
    'quorate txn < FILE    # comparisons, success operations, failure operations; separate the parts with empty lines',
    '',
    'Comparisons: value(KEY) = TEXT; version, create, mod or lease(KEY) = NUMBER; also with !=, < and >',
    'Operations:  put KEY VALUE [--lease ID]; get or del KEY [--prefix | --to KEY]; quote text that contains spaces',
  ])
    .option('--if <comparison>', 'a comparison that must succeed (repeatable)', each(parseComparison), [])
    .option(
      '--then <operation>',
      'an operation to run if all comparisons succeed (repeatable)',
      each(parseOperation),
      [],
    )
    .option('--else <operation>', 'an operation to run if a comparison fails (repeatable)', each(parseOperation), [])
    .option('--json', 'print the result as JSON', false)
    .action(async (flags: TxnFlags) => {
      const isTyped = flags.if.length + flags.then.length + flags.else.length > 0;
      const parts: Transaction = isTyped ? flags : parseTransaction(await readParts());
      const { if: compare = [], then = [], else: otherwise = [] } = parts;
      if (compare.length + then.length + otherwise.length === 0)
        throw new SettingsError(
          'txn: the transaction is empty; pass --if, --then or --else, or write it to standard input',
        );
      process.exitCode = await withClient(flags, async (client, signal) => {
        const answer = await client.txn({ if: compare, then, else: otherwise }, { signal });
        if (flags.json) print(JSON.stringify(shown(answer), null, 2));
        else for (const line of linesOf(answer)) print(line);
        return answer.succeeded ? 0 : 1;
      });
    });
}

/** Reads a transaction from standard input. On a terminal, prompts for each of its three parts. */
async function readParts(): Promise<string> {
  if (process.stdin.isTTY !== true) return await readPipedParts();
  const lines: string[] = [];
  let ended = 0;
  const ask = (): void => {
    if (ended < PARTS.length) process.stderr.write(`${PARTS[ended]}\n`);
  };
  ask();
  const input = createInterface({ input: process.stdin });
  for await (const line of input) {
    lines.push(line);
    if (line.trim() !== '') continue;
    ended++;
    ask();
    if (ended === PARTS.length) break;
  }
  input.close();
  return lines.join('\n');
}

async function readPipedParts(): Promise<string> {
  try {
    return checkDecoded(decodeText(await buffer(process.stdin)))
      .replace(/\r\n?/g, '\n')
      .replace(/\n$/, '');
  } catch (cause) {
    throw new SettingsError(`cannot read the transaction from standard input: ${(cause as Error).message}`, { cause });
  }
}

function linesOf({ succeeded, revision, responses }: TxnResponse): readonly string[] {
  const lines = [`${succeeded ? 'then' : 'else'}\trevision ${revision}`];
  for (const response of responses) {
    if (response.kind === 'range')
      for (const { key, value } of response.kvs) lines.push(`${toText(key)}\t${toText(value)}`);
    if (response.kind === 'delete-range') lines.push(`${response.deleted} deleted`);
  }
  return lines;
}

function shown({ succeeded, revision, responses }: TxnResponse): object {
  return {
    succeeded,
    revision,
    responses: responses.map((response) => {
      if (response.kind === 'delete-range') return { kind: 'del', deleted: response.deleted };
      if (response.kind !== 'range') return { kind: response.kind };
      const kvs = response.kvs.map(({ key, value, ...rest }) => ({ key: toText(key), value: toText(value), ...rest }));
      return { kind: 'get', count: response.count, kvs };
    }),
  };
}
