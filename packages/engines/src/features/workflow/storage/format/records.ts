/** Converts entries and messages to the JSON that is stored, and back. Only the application's data is encoded. */

import { afterMicrotasks } from '../../../../runtime/process/microtasks.ts';
import { type Reading, readableError, type Values } from '../../../../runtime/values/values.ts';
import type { Entry, Message, Note, Outcome } from './run.ts';

/**
 * The limit on the total length, in characters, of the entries or messages that are combined in one record. In bytes,
 * the record can be up to three times as large.
 */
export const RECORD_LENGTH: number = 2 ** 18;
/** The `Batcher` options for merging items into one request: at most this many items, with this total length. */
export const BATCH: { itemsMax: number; sizeMax: number; defer: (task: () => void) => void } = {
  itemsMax: 500,
  sizeMax: RECORD_LENGTH,
  defer: afterMicrotasks,
};

type Item = Entry | Note | Message | Outcome;

const FIELDS = ['value', 'error', 'fingerprint', 'start'];

/** Returns the items of a record without decoding the application's data in them. */
export const packedItemsIn = <T extends Entry | Note | Message>(record: string): T[] => JSON.parse(record);

/** Applies the codec to the application's data in an item. Returns an object that is ready for `JSON.stringify`. */
export function packItem<T extends Item>(values: Values, item: T): T {
  return 'outcome' in item ? { ...item, outcome: packItem(values, item.outcome) } : values.pack(item, FIELDS);
}

export function unpackItem<T extends Item>(values: Values, stored: T, reading: Reading): T {
  if ('outcome' in stored) return { ...stored, outcome: unpackItem(values, stored.outcome, reading) };
  const item = values.unpack(stored, FIELDS, reading);
  return item !== stored && 'error' in item ? { ...item, error: readableError(item.error) } : item;
}

/** Returns the text of one entry or message. A record is a JSON array of such texts. */
export const itemText = (values: Values, item: Entry | Note | Message): string =>
  JSON.stringify(packItem(values, item));

export function itemsIn<T extends Entry | Note | Message>(values: Values, record: string, reading: Reading): T[] {
  const items = JSON.parse(record) as T[];
  // The name of a packed field begins with `$`. Most records have none.
  if (record.includes('"$'))
    for (const [index, item] of items.entries()) items[index] = unpackItem(values, item, reading);
  return items;
}
