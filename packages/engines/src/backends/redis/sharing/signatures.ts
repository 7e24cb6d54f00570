/** The signatures of the public methods of stores, rooms and channels on Redis. */
import { ANY, Defined, rejects, throws } from '@quorate/patterns/base';
import { CLOSE_OPTIONS } from '../../../api/signatures.ts';
import type { Coordinator } from '../../../coordinator.ts';
import type {
  SessionOption,
  SharedChannel,
  SharedCounter,
  SharedExpiring,
  SharedMap,
  SharedPresence,
  SharedRegister,
  SharedSet,
  SharedStore,
  SharedTexts,
  Sharing,
} from '../../../ports/sharing.ts';
import { type Boundary, boundary } from '../../../runtime/validation/arguments.ts';

/** Redis needs none of a node's options for replication. It accepts them so that code is portable. */
const CALL = {
  timeoutMs: true,
  session: true,
  copies: true,
  answers: true,
  waitForDisk: true,
  waitForPeers: true,
} as const;
const EXPIRY = { ...CALL, ttlMs: true } as const;
const NODE_OPTIONS = {
  copies: true,
  replicas: true,
  answers: true,
  sloppy: true,
  waitForDisk: true,
  waitForPeers: true,
} as const;
const PREFIX = new Defined('prefix');

const STORE = {
  get: rejects(ANY, CALL),
  getMany: rejects(ANY, CALL),
  keys: rejects(PREFIX, CALL),
  scan: throws(PREFIX, CALL),
  delete: rejects(ANY, CALL),
  deleteMany: rejects(ANY, CALL),
  changes: throws(),
  describe: throws(),
};

export const REGISTER: Boundary = boundary<SharedRegister>('store', {
  ...STORE,
  getAll: rejects(ANY, CALL),
  set: rejects(ANY, ANY, CALL),
  setMany: rejects(ANY, CALL),
});

export const COUNTER: Boundary = boundary<SharedCounter>('store', {
  ...STORE,
  add: rejects(ANY, new Defined('the amount'), CALL),
});

export const STRING_SET: Boundary = boundary<SharedSet>('store', {
  ...STORE,
  has: rejects(ANY, ANY, CALL),
  add: rejects(ANY, ANY, CALL),
  remove: rejects(ANY, ANY, CALL),
});

export const MAP: Boundary = boundary<SharedMap>('store', {
  ...STORE,
  set: rejects(ANY, ANY, ANY, CALL),
  remove: rejects(ANY, ANY, CALL),
});

/** Unlike the type that they share with a node's, the texts on Redis take options. */
type TextMethods = {
  [Name in 'insert' | 'remove' | 'set' | 'save' | 'merge']: (
    ...all: [...Parameters<SharedTexts[Name]>, SessionOption]
  ) => Promise<unknown>;
};

export const TEXTS: Boundary = boundary<Pick<SharedTexts, keyof SharedStore | 'changes'> & TextMethods>('store', {
  ...STORE,
  insert: rejects(ANY, ANY, ANY, CALL),
  remove: rejects(ANY, ANY, ANY, CALL),
  set: rejects(ANY, ANY, CALL),
  save: rejects(ANY, CALL),
  merge: rejects(ANY, ANY, CALL),
});

export const EXPIRING: Boundary = boundary<SharedExpiring>('store', {
  ...STORE,
  set: rejects(ANY, ANY, EXPIRY),
  setMany: rejects(ANY, EXPIRY),
  touch: rejects(ANY, EXPIRY),
});

export const ROOM: Boundary = boundary<SharedPresence>('room', {
  join: rejects(ANY, ANY),
  leave: rejects(ANY),
  list: rejects(),
});

export const CHANNEL: Boundary = boundary<SharedChannel>('channel', { publish: rejects(ANY) });

export const SHARING: Boundary = boundary<Sharing & Pick<Coordinator, 'close'>>('', {
  // The method refuses the options of a node's stores as unsupported.
  store: throws(ANY, { type: true, ...NODE_OPTIONS }),
  session: throws(ANY),
  presence: throws(ANY),
  channel: throws(ANY),
  close: rejects(CLOSE_OPTIONS),
});
