/** Copies of the whole state, for whoever opens `/copy`: straight from the cluster to the file, and how far that has come. */
import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { type Core, CoreError } from '@quorate/cluster/core';

export interface CopyStatus {
  readonly sentBytes: number;
  /** About so many in all: what the data take in memory. */
  readonly ofBytes: number;
  readonly state: 'running' | 'done' | 'failed';
  /** Why it failed. */
  readonly problem: string | null;
}

/** Makes a file of the state's stream, which says of itself whether it is whole. */
export type ToFile = (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;

export class Copies {
  readonly #core: Core;
  readonly #toFile: ToFile;
  /** The last one that was begun; null before. */
  last: CopyStatus | null = null;

  constructor(core: Core, toFile: ToFile) {
    this.#core = core;
    this.#toFile = toFile;
  }

  /** One at a time: each costs the memory of what changes meanwhile. */
  get isBusy(): boolean {
    return this.last?.state === 'running';
  }

  /** `core`: as whoever asks may use it. */
  async send(response: ServerResponse, core: Core = this.#core): Promise<void> {
    const { name, revision, sizeBytes: ofBytes } = this.#core.status;
    const copy = { sentBytes: 0, ofBytes, state: 'running' as CopyStatus['state'], problem: null as string | null };
    this.last = copy;
    const chunks = this.#toFile(core.snapshot())[Symbol.asyncIterator]();
    try {
      // Nothing is promised before there is something.
      let next = await chunks.next();
      const file = `${name.replace(/[^\w.-]/g, '_')}-${revision}.snapshot`;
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
    }
  }
}
