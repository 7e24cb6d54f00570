/** Converts entries and messages to the JSON that is stored, and back. Only their values and errors are encoded. */
import { type Reading, readableError, type Values } from '../../../runtime/values/values.ts';
import type { Entry, Message, Outcome } from './format.ts';

type Item = Entry | Message | Outcome;

const FIELDS = ['value', 'error'];

/** Returns an object for `JSON.stringify`. */
export function packItem<T extends Item>(values: Values, item: T): T {
  return 'outcome' in item ? { ...item, outcome: packItem(values, item.outcome) } : values.pack(item, FIELDS);
}

export function unpackItem<T extends Item>(values: Values, stored: T, reading: Reading): T {
  if ('outcome' in stored) return { ...stored, outcome: unpackItem(values, stored.outcome, reading) };
  const item = values.unpack(stored, FIELDS, reading);
  return item !== stored && 'error' in item ? { ...item, error: readableError(item.error) } : item;
}

/** Returns the text of one entry or message. A record is a JSON array of such texts. */
export const itemText = (values: Values, item: Entry | Message): string => JSON.stringify(packItem(values, item));

export const itemsIn = <T extends Entry | Message>(values: Values, record: string, reading: Reading): T[] =>
  (JSON.parse(record) as T[]).map((item) => unpackItem(values, item, reading));
