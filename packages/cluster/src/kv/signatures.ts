/** The signatures of the store's public methods. */
import {
  ANY,
  FILTER,
  guardClass,
  REST,
  refusingWith,
  rejects,
  type Signatures,
  type SignatureTable,
  throws,
} from '@quorate/patterns/base';
import { invalid } from './errors.ts';
import type { Kv } from './kv.ts';
import type { KvReader } from './reads/reader.ts';
import type { KvTransaction } from './transactions/transaction.ts';

/** The options of a call that Deno KV has too. `denoOptions` checks them. */
const DENO = REST;

/** Its rows are not compared with the options' types, because `DENO` stands for them. */
type Table<T> = Record<keyof Signatures<T>, SignatureTable[string]>;

export const READER: SignatureTable = {
  get: rejects(ANY, DENO),
  getMany: rejects(ANY, DENO),
  list: throws(ANY, DENO),
  keys: throws(ANY, DENO),
  count: rejects(ANY, { consistency: true, signal: true }),
} satisfies Table<KvReader>;

const RANGE = { prefix: FILTER, start: FILTER, end: FILTER } as const;

export const KV: SignatureTable = {
  set: rejects(ANY, ANY, DENO),
  delete: rejects(ANY, DENO),
  deleteRange: rejects(RANGE, { signal: true }),
  atomic: throws(),
  commitVersionstamp: throws(),
  transaction: rejects(ANY, { timeoutMs: true, signal: true }),
  snapshot: rejects(ANY),
  watch: throws(ANY, DENO),
  close: throws(),
} satisfies Table<Omit<Kv, keyof KvReader>>;

export const TRANSACTION: SignatureTable = {
  set: throws(ANY, ANY, DENO),
  delete: throws(ANY),
  sum: throws(ANY, ANY),
  min: throws(ANY, ANY),
  max: throws(ANY, ANY),
  deleteRange: throws(RANGE),
} satisfies Table<Omit<KvTransaction, keyof KvReader>>;

const refuse = refusingWith((method, objection) => invalid(`${method}(): ${objection}`));

/** Makes the methods of a class check their arguments. Call it in a static block. */
export function checkCalls(owner: { readonly prototype: object }, signatures: SignatureTable): void {
  guardClass(owner, signatures, refuse);
}
