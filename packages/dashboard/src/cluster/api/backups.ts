/** Streams backups for `/backup` and `/copy`, and tracks their progress. */

import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { type Core, CoreError } from '@quorate/cluster/core';
import { storesOf } from '@quorate/gateways/internal';

export interface BackupStatus {
  readonly sentBytes: number;
  /** An estimate of the total: the size of the data in memory. */
  readonly ofBytes: number;
  readonly state: 'running' | 'done' | 'failed';
  /** Why the backup failed, or null. */
  readonly problem: string | null;
  /** When it ended, or null. */
  readonly endedAtMs: number | null;
  /** The parameter `ticket` of its request, by which a page recognises its own download. */
  readonly ticket: string | null;
}

type Writable<T> = { -readonly [K in keyof T]: T[K] };

/** Converts the snapshot stream to the backup file format, which can be checked for completeness. */
export type ToFile = (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;

/** `snapshot` holds only the core. */
export type BackupKind = 'backup' | 'snapshot';

export class Backups {
  readonly #core: Core;
  readonly #toFile: Readonly<Record<BackupKind, ToFile>>;
  /** The most recently started backup, or null if there has been none. */
  last: BackupStatus | null = null;

  constructor(core: Core, toFile: Readonly<Record<BackupKind, ToFile>>) {
    this.#core = core;
    this.#toFile = toFile;
  }

  /**
   * True while a backup runs. Only one may run at a time, because each retains the old versions of keys that change
   * meanwhile.
   */
  get isBusy(): boolean {
    return this.last?.state === 'running';
  }

  /** Streams a backup to the response. `core` carries the permissions of the requesting user. */
  async send(response: ServerResponse, core: Core, kind: BackupKind, ticket: string | null): Promise<void> {
    const { name, revision, sizeBytes } = this.#core.status;
    const others = kind === 'backup' ? storesOf(this.#core).filter(({ store }) => store !== 'core') : [];
    const ofBytes = others.reduce((sum, { usedBytes }) => sum + (usedBytes ?? 0), sizeBytes);
    const copy: Writable<BackupStatus> = {
      sentBytes: 0,
      ofBytes,
      state: 'running',
      problem: null,
      endedAtMs: null,
      ticket,
    };
    this.last = copy;
    const chunks = this.#toFile[kind](kind === 'backup' ? core.backup!() : core.snapshot())[Symbol.asyncIterator]();
    try {
      // Read the first chunk before sending headers, so that an early failure still gets an error status.
      let next = await chunks.next();
      const file = `${name.replace(/[^\w.-]/g, '_')}-${revision}.${kind}`;
      response.writeHead(200, {
        'content-type': 'application/octet-stream',
        'content-disposition': `attachment; filename="${file}"`,
      });
      const counted = async function* (): AsyncGenerator<Uint8Array, void> {
        try {
          for (; next.done !== true; next = await chunks.next()) {
            copy.sentBytes += next.value.length;
            yield next.value;
          }
        } finally {
          await chunks.return?.();
        }
      };
      await pipeline(Readable.from(counted(), { objectMode: false }), response);
      copy.state = 'done';
    } catch (error) {
      copy.state = 'failed';
      copy.problem = (error as Error).message;
      const status = error instanceof CoreError && error.code === 'permission-denied' ? 403 : 503;
      if (response.headersSent) response.destroy();
      else response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${copy.problem}\n`);
    } finally {
      copy.endedAtMs = Date.now();
    }
  }
}
