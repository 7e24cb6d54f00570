/** What the signatures of stores, rooms and channels share. */
import {
  ANY,
  Defined,
  guardClass,
  type Names,
  refusingWith,
  rejects,
  type Signatures,
  type SignatureTable,
  throws,
} from '@quorate/patterns/base';
import type { ListOptions, ReadOptions, WriteOptions } from './store-options.ts';
import type { ValueStore } from './value-store.ts';

const LIST: Names<ListOptions> = { timeoutMs: true, session: true };
export const READ: Names<ReadOptions> = { ...LIST, answers: true };
export const WRITE: Names<WriteOptions> = { ...LIST, copies: true, waitForDisk: true, waitForPeers: true };
const PREFIX = new Defined('prefix');

/** The methods that every type of store has. */
export const STORE: Signatures<ValueStore<'register', unknown>> = {
  get: rejects(ANY, READ),
  getMany: rejects(ANY, READ),
  keys: rejects(PREFIX, LIST),
  scan: throws(PREFIX, READ),
  delete: rejects(ANY, WRITE),
  deleteMany: rejects(ANY, WRITE),
  changes: throws(),
  describe: throws(),
};

/** Makes the methods of a class check their arguments. Call it in a static block. */
export function checkCalls<T extends object>(
  owner: { readonly prototype: T },
  signatures: NoInfer<Signatures<T>>,
  kind: string = 'store',
): void {
  const errorOf = (_: string, objection: string, target: unknown): Error =>
    new TypeError(`${kind} "${Object(target).name}": ${objection}`);
  guardClass(owner, signatures as SignatureTable, refusingWith(errorOf));
}
