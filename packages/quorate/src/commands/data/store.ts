/** `store …`: what processes share, as one of them has it. */
import type { DataFigures, SeenKey, SeenStore } from '@quorate/cluster/store';
import { Command } from 'commander';
import { wholeNumber } from '../support/arguments.ts';
import { columns, withoutControls } from '../support/columns.ts';
import { pluralize } from '../support/pluralize.ts';
import { print } from '../support/with-client.ts';
import { heatOfAll, hotText } from './hot-keys.ts';
import { keyOf, keysOf, storesOf } from './store-contents.ts';
import { type DataFlags, dataCommand, fromAll, show, withData } from './with-data.ts';

/** What presence and partitions are made of. What Redis's clients write is in `quorate/redis`. */
const INNER = ['quorate/presence', 'quorate/placements', 'quorate/keepers', 'quorate/types'];
const isOwn = ({ name }: Pick<SeenStore, 'name'>): boolean => !INNER.includes(name);

function storesText(stores: readonly SeenStore[]): string {
  const rows = stores.map(({ name, type, keys, removed, isPart }) => [
    name,
    isPart ? `${type}, all copies` : type,
    String(keys),
    String(removed),
  ]);
  return rows.length === 0 ? 'no store has been used yet\n' : columns([['STORE', 'TYPE', 'KEYS', 'REMOVED'], ...rows]);
}

export function keyText({ type, value, bytes }: SeenKey): string {
  const siblings = type === 'register' ? (value as readonly unknown[]) : [value];
  const lines = siblings.map((each) => JSON.stringify(each, null, type === 'register' ? 0 : 2));
  const several = siblings.length < 2 ? '' : `, ${siblings.length} values that were set at once, the latest first`;
  return `${lines.join('\n') || 'nothing: it was removed'}\n(${type}, ${pluralize(bytes, 'byte')}${several})`;
}

function figuresText(figures: DataFigures): string {
  return columns(Object.entries(figures).map(([name, value]) => [name, String(value)]));
}

export function storeCommand(): Command {
  const list = dataCommand('list', 'show the stores that there are')
    .option('--all', 'also what presence and partitions are made of', false)
    .action(async (flags: DataFlags & { all: boolean }) => {
      const stores = await storesOf(flags);
      show(flags, flags.all ? stores : stores.filter(isOwn), storesText);
    });
  const keys = dataCommand('keys', 'list keys, those that begin with a prefix')
    .argument('<store>')
    .argument('[prefix]')
    .action(async (store: string, prefix: string | undefined, flags: DataFlags) => {
      const found = await keysOf(flags, store, prefix);
      if (flags.json) print(JSON.stringify(found, null, 2));
      else for (const key of found) print(withoutControls(key));
    });
  const get = dataCommand('get', 'show what a key holds: all values, also those that were set at once')
    .argument('<store>')
    .argument('<key>')
    .action(async (store: string, key: string, flags: DataFlags) =>
      show(flags, await keyOf(flags, store, key), keyText),
    );
  const figures = dataCommand(
    'figures',
    'show the numbers of one process: what was sent, compared, found to differ',
  ).action(async (flags: DataFlags) =>
    show(flags, await withData(flags, (client) => client.ask({ ask: 'figures' })), figuresText),
  );
  const hot = dataCommand('hot', 'show which keys are read and written most, in all processes together', [
    'quorate store hot --limit 3',
  ])
    .option('--limit <count>', 'so many at most', wholeNumber(1, 100), 20)
    .action(async (flags: DataFlags & { limit: number }) => {
      const heats = await fromAll(flags, { ask: 'hot' });
      show(
        flags,
        heatOfAll(heats, flags.limit, ({ store }) => isOwn({ name: store })),
        hotText,
      );
    });
  const command = new Command('store').description('look into the data that processes share without a leader');
  for (const each of [list, keys, get, hot, figures]) command.addCommand(each);
  return command;
}
