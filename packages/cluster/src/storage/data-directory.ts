import { type Disk, DiskError, type Env } from '@quorate/env';
import { crc32c } from '@quorate/patterns/integrity';
import { makeDurableDirectory } from './durable-directory.ts';
import { StorageError } from './errors.ts';
import type { LogOwner } from './log-recovery.ts';

/** The version of the directory's layout. */
const DATA_FORMAT_VERSION = 1;

const VERSION_FILE = 'quorate.json';
const LOCK_FILE = 'lock';
/** This file exists once `recoverDataDirectory` has prepared the directory's new content. */
export const RECOVERY_PLAN = 'recovery/plan.json';

/** A node's data directory, locked against other processes. */
export interface DataDirectory extends AsyncDisposable {
  readonly path: string;
  readonly logPath: string;
  readonly snapshotsPath: string;
  /** False on the first start in this directory. */
  readonly existed: boolean;
  /** Removes the owner file after a failed first start. Call it only before anything else has been written. */
  disclaim(): Promise<void>;
  /** Rewrites a damaged owner file; `undefined` if it is intact. Call it only once the log has confirmed the owner. */
  readonly reclaim: (() => Promise<void>) | undefined;
}

/**
 * Locks a data directory and checks that it belongs to this node. On the first start, creates the directory and its
 * owner file. Disposing releases the lock.
 *
 * Rejects with a `StorageError`: `in-use`, `foreign`, `version` or `damaged`.
 */
export async function openDataDirectory(
  env: Pick<Env, 'disk'>,
  path: string,
  owner: LogOwner,
  whenDamaged: 'refuse' | 'reclaim' = 'refuse',
): Promise<DataDirectory> {
  const { disk } = env;
  await makeDurableDirectory(disk, path);
  const lock = await lockDataDirectory(disk, path);
  try {
    const found = await readDataDirectoryOwner(env, path).catch((error: unknown) => {
      if (whenDamaged === 'reclaim' && error instanceof StorageError && error.code === 'damaged') return error.code;
      throw error;
    });
    if (found === undefined) await claim(disk, path, owner);
    else if (found !== 'damaged') refuseForeign(path, found, owner);
    return {
      path,
      logPath: `${path}/log`,
      snapshotsPath: `${path}/snapshots`,
      existed: found !== undefined,
      disclaim: async () => {
        if (found !== undefined) return;
        await disk.remove(`${path}/${VERSION_FILE}`);
        await disk.syncDirectory(path);
      },
      reclaim: found === 'damaged' ? () => claim(disk, path, owner) : undefined,
      [Symbol.asyncDispose]: () => lock[Symbol.asyncDispose](),
    };
  } catch (error) {
    await lock[Symbol.asyncDispose]();
    throw error;
  }
}

/** Reads a directory's owner without locking it, or `undefined` if it has none. Rejects with `version` or `damaged`. */
export async function readDataDirectoryOwner(env: Pick<Env, 'disk'>, path: string): Promise<LogOwner | undefined> {
  const { disk } = env;
  const name = `${path}/${VERSION_FILE}`;
  if (!(await disk.exists(name))) {
    if (await disk.exists(`${path}/${RECOVERY_PLAN}`)) {
      throw new StorageError(
        'damaged',
        `quorate recover was interrupted in ${path}: run it again to finish the recovery`,
      );
    }
    if (!(await disk.exists(`${path}/log`))) return undefined;
    throw new StorageError(
      'damaged',
      `${path} holds a log, but ${VERSION_FILE}, which names its owner, is missing: restore that file`,
    );
  }
  const file = await disk.open(name, 'read');
  try {
    return parseOwner(new TextDecoder().decode(await file.read(0, await file.size())), name);
  } finally {
    await file.close();
  }
}

/** Locks an existing directory until the result is disposed of. Rejects with the `StorageError` `in-use`. */
export async function lockDataDirectory(disk: Disk, path: string): Promise<AsyncDisposable> {
  try {
    return await disk.lock(`${path}/${LOCK_FILE}`);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'locked') throw error;
    throw new StorageError('in-use', `${path} is in use: ${error.message}`, { cause: error });
  }
}

async function claim(disk: Disk, path: string, owner: LogOwner): Promise<void> {
  const fields = { format: DATA_FORMAT_VERSION, clusterId: owner.clusterId, nodeId: owner.nodeId };
  const temporary = `${path}/${VERSION_FILE}.tmp`;
  if (await disk.exists(temporary)) await disk.remove(temporary);
  const file = await disk.open(temporary, 'create');
  try {
    const text = `${JSON.stringify({ ...fields, check: checkOf(fields) }, undefined, 2)}\n`;
    await file.writeDurably([new TextEncoder().encode(text)], 0);
  } finally {
    await file.close();
  }
  await disk.rename(temporary, `${path}/${VERSION_FILE}`);
  await disk.syncDirectory(path);
}

function parseOwner(text: string, name: string): LogOwner {
  const fields = parseJson(text);
  const { format, clusterId, nodeId, check } = fields ?? {};
  if (check !== checkOf({ format, clusterId, nodeId })) {
    throw new StorageError(
      'damaged',
      `${name} is damaged: restore it, or let the node join again with an empty directory`,
    );
  }
  if (format !== DATA_FORMAT_VERSION) {
    throw new StorageError(
      'version',
      `${name} has format ${format}, and this release reads format ${DATA_FORMAT_VERSION}: use the release that wrote it`,
    );
  }
  return { clusterId: Number(clusterId), nodeId: Number(nodeId) };
}

function parseJson(text: string): Record<string, unknown> | undefined {
  try {
    const parsed: unknown = JSON.parse(text);
    return typeof parsed === 'object' && parsed !== null ? (parsed as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

function checkOf(fields: { format: unknown; clusterId: unknown; nodeId: unknown }): number {
  return crc32c(0, new TextEncoder().encode(`${fields.format} ${fields.clusterId} ${fields.nodeId}`));
}

function refuseForeign(path: string, found: LogOwner, owner: LogOwner): void {
  if (found.clusterId !== owner.clusterId) {
    throw new StorageError(
      'foreign',
      `${path} belongs to cluster ${found.clusterId}, and this node is configured for cluster ${owner.clusterId}: set the initialCluster and the clusterToken that it was founded with, or use another directory`,
    );
  }
  if (found.nodeId !== owner.nodeId) {
    throw new StorageError(
      'foreign',
      `${path} belongs to node ${found.nodeId}, and this is node ${owner.nodeId}: use that node's id, or another directory`,
    );
  }
}
