/** The signatures of the public methods of stores, rooms and channels. */
import {
  ANY,
  Defined,
  guardClass,
  refusingWith,
  rejects,
  type Signatures,
  type SignatureTable,
  throws,
} from '@quorate/patterns/base';
import type { Channel } from '../broadcast/channels.ts';
import type { ExpiringStore } from '../expiry/expiring-store.ts';
import type { Presence } from '../presence/presence.ts';
import type { CounterStore, MapStore, RegisterStore, SetStore } from './stores.ts';
import type { TextStore } from './text-store.ts';

const LIST = { timeoutMs: true, session: true } as const;
const READ = { ...LIST, answers: true } as const;
const WRITE = { ...LIST, copies: true, waitForDisk: true, waitForPeers: true } as const;
const EXPIRING_WRITE = { ...WRITE, ttlMs: true } as const;
const PREFIX = new Defined('prefix');

const STORE = {
  get: rejects(ANY, READ),
  getMany: rejects(ANY, READ),
  keys: rejects(PREFIX, LIST),
  scan: throws(PREFIX, READ),
  delete: rejects(ANY, WRITE),
  deleteMany: rejects(ANY, WRITE),
  changes: throws(),
  describe: throws(),
};

export const REGISTER: SignatureTable = {
  ...STORE,
  getAll: rejects(ANY, READ),
  set: rejects(ANY, ANY, WRITE),
  setMany: rejects(ANY, WRITE),
} satisfies Signatures<RegisterStore>;

export const COUNTER: SignatureTable = {
  ...STORE,
  add: rejects(ANY, new Defined('the amount'), WRITE),
} satisfies Signatures<CounterStore>;

export const SET: SignatureTable = {
  ...STORE,
  has: rejects(ANY, ANY, READ),
  add: rejects(ANY, ANY, WRITE),
  remove: rejects(ANY, ANY, WRITE),
} satisfies Signatures<SetStore>;

export const MAP: SignatureTable = {
  ...STORE,
  set: rejects(ANY, ANY, ANY, WRITE),
  remove: rejects(ANY, ANY, WRITE),
} satisfies Signatures<MapStore>;

export const TEXT: SignatureTable = {
  ...STORE,
  insert: rejects(ANY, ANY, ANY, WRITE),
  remove: rejects(ANY, ANY, ANY, WRITE),
  set: rejects(ANY, ANY, WRITE),
  save: rejects(ANY, READ),
  merge: rejects(ANY, ANY, WRITE),
} satisfies Signatures<TextStore>;

export const EXPIRING: SignatureTable = {
  ...STORE,
  set: rejects(ANY, ANY, EXPIRING_WRITE),
  setMany: rejects(ANY, EXPIRING_WRITE),
  touch: rejects(ANY, EXPIRING_WRITE),
} satisfies Signatures<ExpiringStore>;

export const ROOM: SignatureTable = {
  join: rejects(ANY, ANY),
  leave: rejects(ANY),
  list: rejects(),
} satisfies Signatures<Presence>;

export const CHANNEL: SignatureTable = {
  publish: rejects(ANY),
} satisfies Signatures<Channel>;

/** Makes the methods of a class check their arguments. Call it in a static block. */
export function checkCalls(
  owner: { readonly prototype: object },
  signatures: SignatureTable,
  kind: string = 'store',
): void {
  const errorOf = (_: string, objection: string, target: unknown): Error =>
    new TypeError(`${kind} "${Object(target).name}": ${objection}`);
  guardClass(owner, signatures, refusingWith(errorOf));
}
