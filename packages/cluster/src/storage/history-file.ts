import type { Disk } from '@quorate/env';
import { crc32c } from '@quorate/patterns/integrity';
import { StorageError } from './errors.ts';
import { readText, replaceText } from './text-file.ts';
import type { GroupId, HistoryStore } from './types.ts';

export const HISTORY_FILE = 'history.json';

/**
 * Keeps the history ids of a directory's groups in one file. It is apart from the log and the snapshots, because either
 * can be lost while the other still has data.
 */
export class HistoryFile implements HistoryStore {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #clusterId: number;
  readonly #ids: Map<GroupId, number>;
  /** The last write that was begun or queued. */
  #written: Promise<void> = Promise.resolve();
  #isQueued = false;

  /** Rejects with the `StorageError` `damaged`. */
  static async open(disk: Disk, directory: string, clusterId: number): Promise<HistoryFile> {
    const path = `${directory}/${HISTORY_FILE}`;
    const text = await readText(disk, path);
    const found = text === undefined ? undefined : parse(text, path);
    // An earlier release leaves the file in place when it recovers the directory as another cluster.
    return new HistoryFile(disk, directory, clusterId, new Map(found?.clusterId === clusterId ? found.ids : []));
  }

  private constructor(disk: Disk, directory: string, clusterId: number, ids: Map<GroupId, number>) {
    this.#disk = disk;
    this.#directory = directory;
    this.#clusterId = clusterId;
    this.#ids = ids;
  }

  get(group: GroupId): number | undefined {
    return this.#ids.get(group);
  }

  set(group: GroupId, id: number): Promise<void> {
    this.#ids.set(group, id);
    if (!this.#isQueued) this.#written = this.#written.then(() => this.#write());
    this.#isQueued = true;
    return this.#written;
  }

  /** Leaves a group that will never return out of the next write. */
  discard(group: GroupId): void {
    this.#ids.delete(group);
  }

  /** Waits for the writes in progress, whose failures `set` reports. */
  async close(): Promise<void> {
    await this.#written.catch(() => {});
  }

  #write(): Promise<void> {
    this.#isQueued = false;
    const content: Content = { clusterId: this.#clusterId, ids: [...this.#ids] };
    const text = JSON.stringify({ ...content, check: checkOf(content) });
    return replaceText(this.#disk, this.#directory, HISTORY_FILE, `${text}\n`);
  }
}

interface Content {
  readonly clusterId: number;
  readonly ids: readonly (readonly [GroupId, number])[];
}

function checkOf({ clusterId, ids }: Content): number {
  return crc32c(0, new TextEncoder().encode(JSON.stringify([clusterId, ids])));
}

function parse(text: string, path: string): Content {
  let cause: unknown;
  try {
    const content = JSON.parse(text) as Content & { readonly check: number };
    if (content.check === checkOf(content)) return content;
  } catch (error) {
    cause = error;
  }
  const message = `${path} is damaged: restore that file, or let the node join again with an empty directory`;
  throw new StorageError('damaged', message, { cause });
}
