/** Streams a backup of all stores from one node, while the cluster runs. */
import type { Clock } from '@quorate/env';
import { bytesFromBinary, reasonOf } from '@quorate/patterns/base';
import type { Core } from '../../core/core.ts';
import { KV_LIMITS, type KvStoreSnapshot } from '../../kv/store.ts';
import { CoreError } from '../../protocol/errors.ts';
import type { BackupOptions } from '../../protocol/statuses.ts';
import { checkOf } from '../../ranges/client/conversions.ts';
import type { KeyVersion } from '../../ranges/protocol/commands.ts';
import { keyAfter, keyOfHex } from '../../ranges/protocol/spans.ts';
import type { RangeService } from '../../ranges/range-service.ts';
import { chunksOf } from '../../ranges/support/frames.ts';
import type { CoreNodeConfig } from '../config.ts';
import { BACKUP_FORMAT, type BackupRecord, backupRecordCodec } from './backup-format.ts';
import type { CrdtHosts } from './crdt-hosts.ts';

/** At most 32 MB with the largest values. */
const KEYS_PER_PAGE = 500;
const AFTER_ALL_KEYS = new Uint8Array(KV_LIMITS.keyBytes + 1).fill(0xff);
const KV = 'the transactional key-value store';
const CRDT = 'the CRDT stores';

export interface BackupParts {
  readonly clock: Clock;
  readonly core: Core & Required<Pick<Core, 'barrier'>>;
  readonly ranges: RangeService;
  readonly crdt: CoreNodeConfig['crdt'];
  readonly crdtHosts: CrdtHosts;
}

/** Rejects with `CoreError` if any store is unavailable, so that a backup is never incomplete by accident. */
export async function* takeBackup(
  parts: BackupParts,
  { without = [] }: BackupOptions = {},
): AsyncGenerator<Uint8Array, void> {
  for await (const record of recordsOf(parts, without)) yield* chunksOf(backupRecordCodec, record);
}

async function* recordsOf(
  { clock, core, ranges, crdt, crdtHosts }: BackupParts,
  without: readonly string[],
): AsyncGenerator<BackupRecord, void> {
  const takenAtMs = Math.max(0, Math.floor(clock.wall()));
  if (crdt === undefined && !without.includes('crdt')) {
    const members = await crdtHosts.among(core.members).catch((error: unknown) => {
      throw failure(CRDT, `this member cannot keep its record of the members that have them (${String(error)})`);
    });
    const hosts = members.map(({ name }) => name);
    if (hosts.length > 0) throw failure(CRDT, `this member has no data port; take the backup on ${hosts.join(' or ')}`);
  }
  const hasCrdt = crdt !== undefined && !without.includes('crdt');
  const crdtStores = hasCrdt ? crdt() : undefined;
  if (hasCrdt && crdtStores === undefined) throw failure(CRDT, 'they are still starting');
  const status = without.includes('kv') ? undefined : await naming(KV, ranges.administrationFor(undefined).status());
  const snapshot = status?.timestamps && ranges.storeFor(undefined).snapshot();
  // The first `next()` freezes the state. The barrier is taken here instead, so that the revision is known.
  const chunks = core.snapshot({ serializable: true })[Symbol.asyncIterator]();
  try {
    // Fix both moments before anything is sent, so that they lie close together however slow the reader is.
    let page = snapshot ? await pageOf(snapshot, new Uint8Array(0)) : [];
    await core.barrier('back up');
    const { clusterId, revision } = core.status;
    let chunk = await chunks.next();
    const pinned = (status?.ranges ?? []).flatMap(({ start, isPinned }) =>
      isPinned && start !== '' ? keyOfHex(start) : [],
    );
    yield {
      kind: 'header',
      format: BACKUP_FORMAT,
      takenAtMs,
      clusterId,
      revision,
      hasKv: snapshot !== undefined,
      hasCrdt,
      pinned,
    };
    for (; chunk.done !== true; chunk = await chunks.next()) yield { kind: 'core', data: chunk.value };
    while (page.length > 0) {
      yield { kind: 'kv', versions: page };
      page = page.length < KEYS_PER_PAGE ? [] : await pageOf(snapshot!, bytesFromBinary(keyAfter(page.at(-1)!.key)));
    }
  } finally {
    snapshot?.close();
    await chunks.return?.();
  }
  try {
    for await (const data of crdtStores?.backup() ?? []) yield { kind: 'crdt', data };
  } catch (error) {
    throw failure(CRDT, error);
  }
  yield { kind: 'end' };
}

async function pageOf(snapshot: KvStoreSnapshot, start: Uint8Array): Promise<readonly KeyVersion[]> {
  const scan = { start, end: AFTER_ALL_KEYS, limit: KEYS_PER_PAGE, reverse: false, keysOnly: false };
  const [entries] = await naming(KV, snapshot.read([scan]));
  return entries!.map((entry) => {
    const { key, timestamp, position } = checkOf(entry, 0);
    const { encoding, data, expireAtMs = 0 } = entry;
    return { key, version: { timestamp, position, encoding, data, expireAtMs } };
  });
}

function naming<T>(store: string, call: Promise<T>): Promise<T> {
  return call.catch((error: unknown) => Promise.reject(failure(store, error)));
}

function failure(store: string, cause: unknown): CoreError {
  return new CoreError('unavailable', `${store} cannot be backed up: ${reasonOf(cause)}`, { cause });
}
