/** The `store` commands, which inspect shared data. */

import type { DataMetrics, SeenKey, SeenStore } from '@quorate/cluster/store';
import { Command } from 'commander';
import { wholeNumber } from '../support/arguments.ts';
import { columns } from '../support/columns.ts';
import { withoutControls } from '../support/output.ts';
import { pluralize } from '../support/pluralize.ts';
import { print } from '../support/with-client.ts';
import { acceptLossCommand } from './accept-loss.ts';
import { hotText, mergeHotKeys } from './hot-keys.ts';
import { keyOf, keysOf, storesOf } from './store-contents.ts';
import { type DataFlags, dataCommand, fromAll, show, withData } from './with-data.ts';

/**
 * Internal stores for presence and partitioning, hidden by default. `quorate/redis` holds user data, so it is not
 * listed here.
 */
const INNER = ['quorate/presence', 'quorate/placements', 'quorate/keepers', 'quorate/types'];
const isOwn = ({ name }: Pick<SeenStore, 'name'>): boolean => !INNER.includes(name);

function storesText(stores: readonly SeenStore[]): string {
  const rows = stores.map(({ name, type, keys, removed, isPart }) => [
    name,
    isPart ? `${type}, all replicas` : type,
    String(keys),
    String(removed),
  ]);
  return rows.length === 0 ? 'no store has been used yet\n' : columns([['STORE', 'TYPE', 'KEYS', 'REMOVED'], ...rows]);
}

export function keyText({ type, value, bytes }: SeenKey): string {
  const siblings = type === 'register' ? (value as readonly unknown[]) : [value];
  const lines = siblings.map((each) => JSON.stringify(each, null, type === 'register' ? 0 : 2));
  const several = siblings.length < 2 ? '' : `, ${siblings.length} concurrent values, latest first`;
  return `${lines.join('\n') || 'deleted: the key has no value'}\n(${type}, ${pluralize(bytes, 'byte')}${several})`;
}

function figuresText(figures: DataMetrics): string {
  return columns(Object.entries(figures).map(([name, value]) => [name, String(value)]));
}

export function storeCommand(): Command {
  const list = dataCommand('list', 'list the stores')
    .option('--all', 'include the internal stores for presence and partitioning', false)
    .action(async (flags: DataFlags & { all: boolean }) => {
      const stores = await storesOf(flags);
      show(flags, flags.all ? stores : stores.filter(isOwn), storesText);
    });
  const keys = dataCommand('keys', 'list the keys of a store, optionally only those with a prefix')
    .argument('<store>')
    .argument('[prefix]')
    .action(async (store: string, prefix: string | undefined, flags: DataFlags) => {
      const found = await keysOf(flags, store, prefix);
      if (flags.json) print(JSON.stringify(found, null, 2));
      else for (const key of found) print(withoutControls(key));
    });
  const get = dataCommand('get', 'print the value of a key, including concurrently written values')
    .argument('<store>')
    .argument('<key>')
    .action(async (store: string, key: string, flags: DataFlags) =>
      show(flags, await keyOf(flags, store, key), keyText),
    );
  const figures = dataCommand('figures', 'show the replication statistics of one process').action(
    async (flags: DataFlags) =>
      show(flags, await withData(flags, (client) => client.ask({ ask: 'figures' })), figuresText),
  );
  const hot = dataCommand('hot', 'list the most frequently read and written keys across all processes', [
    'quorate store hot --limit 3',
  ])
    .option('--limit <count>', 'maximum number of keys', wholeNumber(1, 100), 20)
    .action(async (flags: DataFlags & { limit: number }) => {
      const heats = await fromAll(flags, { ask: 'hot' });
      show(
        flags,
        mergeHotKeys(heats, flags.limit, ({ store }) => isOwn({ name: store })),
        hotText,
      );
    });
  const command = new Command('store').description(
    'inspect and repair the stores that processes share without a leader',
  );
  for (const each of [list, keys, get, hot, figures, acceptLossCommand()]) command.addCommand(each);
  return command;
}
