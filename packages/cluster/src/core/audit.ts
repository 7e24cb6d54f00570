/** The audit log's entries: who changed what. They never contain values or secrets. */
import { formatKey } from '../kv/encoding/key-text.ts';
import { decodeKey } from '../kv/encoding/keys.ts';
import { CoreError, type CoreErrorCode } from '../protocol/errors.ts';
import type { DrainRequest, WriteRequest } from '../protocol/requests.ts';

/** A key, or the range from `from` up to but excluding `to`. Without `to` the range has no upper bound. */
export type AuditedKey = string | { readonly from: string; readonly to?: string };

/** One change, or one request that was refused for lack of permission. */
export interface AuditEntry {
  /** The API that the request used. `page` is the dashboard. */
  readonly protocol: 'native' | 'etcd' | 'json' | 'page' | 'redis' | 'consul' | 'kv-connect';
  readonly address: string;
  /** The authenticated user, if authentication is enabled. For a login, the name that was tried. */
  readonly user?: string | undefined;
  /**
   * The operation, such as `put`, `txn`, `add-user` or `login`. Names are the same on all APIs, except for Redis
   * commands.
   */
  readonly command: string;
  /** The user, role, member or lease concerned. */
  readonly about?: string | undefined;
  /** The keys that the request writes, or was not allowed to read. At most `AUDITED_KEYS_MAX`. */
  readonly keys?: readonly AuditedKey[] | undefined;
  /** For a `kv-commit`, what it does to each of `keys`, such as `set`, `delete` or `sum`. */
  readonly operations?: readonly string[] | undefined;
  /** The key space's revision after the change. */
  readonly revision?: number | undefined;
  /** Why the request failed or has an unknown outcome. */
  readonly error?: string | undefined;
}

/**
 * Called once for each change requested through this node, and for each request refused for lack of permission. Must
 * not throw.
 */
export type Audit = (entry: AuditEntry) => void;

export const AUDITED_KEYS_MAX = 100;
const KEY_LENGTH_MAX = 1024;

const strict = new TextDecoder('utf-8', { fatal: true });

/** Formats a key as text if it is valid UTF-8, and otherwise as `hex:` followed by its bytes. */
function shownKey(key: Uint8Array): string {
  const cut = key.length > KEY_LENGTH_MAX;
  const shown = cut ? key.subarray(0, KEY_LENGTH_MAX) : key;
  const more = cut ? '…' : '';
  try {
    return strict.decode(shown) + more;
  } catch {
    return `hex:${shown.toHex()}${more}`;
  }
}

/** Formats a request's `key` and `rangeEnd` for an audit entry. */
export function auditedKey(key: Uint8Array, rangeEnd?: Uint8Array | undefined): AuditedKey {
  if (rangeEnd === undefined || rangeEnd.length === 0) return shownKey(key);
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return isOpen ? { from: shownKey(key) } : { from: shownKey(key), to: shownKey(rangeEnd) };
}

/** Formats a key of the transactional store, or a range of its keys, as the command line does. */
export function auditedKvKey(start: Uint8Array, end?: Uint8Array | undefined): AuditedKey {
  const from = shownKvKey(start);
  const to = end === undefined || end.length === 0 ? from : shownKvKey(end);
  return to === from ? from : { from, to };
}

/** The bounds of a range are often a key followed by the lowest or the highest byte. The latter is shown as `…`. */
function shownKvKey(key: Uint8Array): string {
  const last = key.at(-1);
  for (const tuple of last === 0 || last === 0xff ? [key, key.subarray(0, -1)] : [key]) {
    try {
      const text = formatKey(decodeKey(tuple));
      const isCut = text.length > KEY_LENGTH_MAX || (tuple !== key && last === 0xff);
      return text.slice(0, KEY_LENGTH_MAX) + (isCut ? '…' : '');
    } catch {
      // A client of KV Connect can send any bytes.
    }
  }
  return shownKey(key);
}

/** Describes the mutations of a commit in the transactional store. */
export function auditedMutations<Mutation extends { readonly kind: string }>(
  mutations: readonly Mutation[],
  keyOf: (mutation: Mutation) => Uint8Array,
): Pick<AuditEntry, 'keys' | 'operations'> {
  const audited = mutations.slice(0, AUDITED_KEYS_MAX);
  return { keys: audited.map((each) => auditedKvKey(keyOf(each))), operations: audited.map(({ kind }) => kind) };
}

type Written = Pick<AuditEntry, 'about' | 'keys'>;

/** Describes what a request would change. Returns `undefined` for a read-only transaction. */
export function auditedChange(write: WriteRequest | DrainRequest): Written | undefined {
  switch (write.kind) {
    case 'drain':
      return auditedChange(write.request);
    case 'put':
    case 'add':
      return { keys: [auditedKey(write.key)] };
    case 'delete-range':
      return { keys: [auditedKey(write.key, write.rangeEnd)] };
    case 'txn': {
      const keys: AuditedKey[] = [];
      gather(write, keys);
      return keys.length === 0 ? undefined : { keys };
    }
    case 'lease-grant':
    case 'lease-revoke':
      // Id 0 means that the cluster has yet to choose one.
      return write.id === 0 ? {} : { about: `lease ${write.id}` };
    case 'compact':
      return { about: `revision ${write.revision}` };
    case 'alarm':
      return { about: `${write.action} ${write.alarm}` };
    default:
      return {};
  }
}

function gather({ success, failure }: Extract<WriteRequest, { kind: 'txn' }>, keys: AuditedKey[]): void {
  for (const operation of [...success, ...failure]) {
    if (keys.length >= AUDITED_KEYS_MAX) return;
    if (operation.kind === 'put') keys.push(auditedKey(operation.key));
    else if (operation.kind === 'delete-range') keys.push(auditedKey(operation.key, operation.rangeEnd));
    else if (operation.kind === 'txn') gather(operation, keys);
  }
}

const ABOUT_RIGHTS: ReadonlySet<CoreErrorCode> = new Set<CoreErrorCode>([
  'permission-denied',
  'user-empty',
  'invalid-token',
  'wrong-password',
  'not-trusted',
]);

/** Whether the error is an authentication or permission failure. These are audited for every kind of request. */
export function isAuthError(error: unknown): boolean {
  return error instanceof CoreError && ABOUT_RIGHTS.has(error.code);
}
