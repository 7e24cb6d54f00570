/** `txn`: several operations at once, under conditions. */
import { createInterface } from 'node:readline/promises';
import { type Compare, type Transaction, type TxnOperation, type TxnResponse, toText } from '@quorate/cluster/client';
import type { Command } from 'commander';
import { SettingsError } from '../../config/settings-error.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';
import { parseComparison, parseOperation, parseTransaction } from './txn-parser.ts';

interface TxnFlags extends ClientFlags {
  readonly if: readonly Compare[];
  readonly then: readonly TxnOperation[];
  readonly else: readonly TxnOperation[];
  readonly json: boolean;
}

const PARTS = [
  'comparisons, all of which must hold (an empty line ends them):',
  'operations then:',
  'operations otherwise:',
];

const each =
  <T>(parse: (text: string) => T) =>
  (text: string, before: readonly T[]): readonly T[] => [...before, parse(text)];

export function txnCommand(): Command {
  return clientCommand('txn', 'compare and change keys in one step; exit status 1 when a comparison did not hold', [
    `quorate txn --if 'version("leader") = 0' --then 'put leader me' --else 'get leader'`,
    'quorate txn < FILE    # comparisons, operations, operations otherwise: one a line, empty lines between the parts',
    '',
    'Comparisons: value(KEY) = TEXT; version, create, mod or lease(KEY) = NUMBER; also with !=, < and >',
    'Operations:  put KEY VALUE [--lease ID]; get or del KEY [--prefix | --to KEY]; quote what has blanks',
  ])
    .option('--if <comparison>', 'must hold; can be given several times, like the others', each(parseComparison), [])
    .option('--then <operation>', 'carried out when all comparisons hold', each(parseOperation), [])
    .option('--else <operation>', 'carried out otherwise', each(parseOperation), [])
    .option('--json', 'machine-readable', false)
    .action(async (flags: TxnFlags) => {
      const isTyped = flags.if.length + flags.then.length + flags.else.length > 0;
      const parts: Transaction = isTyped ? flags : parseTransaction(await readParts());
      const { if: compare = [], then = [], else: otherwise = [] } = parts;
      if (compare.length + then.length + otherwise.length === 0)
        throw new SettingsError('txn: nothing was given to do');
      process.exitCode = await withClient(flags, async (client, signal) => {
        const answer = await client.txn({ if: compare, then, else: otherwise }, { signal });
        if (flags.json) print(JSON.stringify(shown(answer), null, 2));
        else for (const line of linesOf(answer)) print(line);
        return answer.succeeded ? 0 : 1;
      });
    });
}

/** From a terminal the three parts, each asked for; else all there is. */
async function readParts(): Promise<string> {
  const isTerminal = process.stdin.isTTY === true;
  const lines: string[] = [];
  let ended = 0;
  const ask = (): void => {
    if (isTerminal && ended < PARTS.length) process.stderr.write(`${PARTS[ended]}\n`);
  };
  ask();
  const input = createInterface({ input: process.stdin });
  for await (const line of input) {
    lines.push(line);
    if (line.trim() !== '') continue;
    ended++;
    ask();
    if (isTerminal && ended === PARTS.length) break;
  }
  input.close();
  return lines.join('\n');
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
