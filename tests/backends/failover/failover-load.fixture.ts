/** Writes that continue through a failover, and what is known about each. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';

/** `exposed` lasts from the last moment at which the replica is known to be complete until the primary's death. */
export type Phase = 'before' | 'exposed' | 'after';

const PAUSE_MS = 60;

export interface Write {
  readonly key: string;
  /** Increases with each write of a key. */
  readonly n: number;
  readonly id: string;
  readonly begunIn: Phase;
  /** `exposed` writes were acknowledged, but may not have reached the replica. */
  state: 'unknown' | 'exposed' | 'durable';
}

export class Load {
  phase: Phase = 'before';
  /** Errors that a caller could not have retried. */
  readonly faults: unknown[] = [];
  readonly #all: Write[][] = [];
  readonly #loops: Promise<void>[] = [];
  #isOver = false;

  /** Makes one write after another for each key. Returns the list to which they are added. */
  repeat(keys: readonly string[], send: (write: Write) => Promise<unknown>): readonly Write[] {
    const writes: Write[] = [];
    this.#all.push(writes);
    for (const key of keys) this.#loops.push(this.#loop(key, writes, send));
    return writes;
  }

  /** Whether every kind of write has succeeded a few times in this phase. */
  get hasProgressed(): boolean {
    const isDone = ({ begunIn, state }: Write): boolean => begunIn === this.phase && state !== 'unknown';
    expect(this.faults).toEqual([]);
    return this.#all.every((writes) => writes.filter(isDone).length >= 4);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
  }

  async #loop(key: string, writes: Write[], send: (write: Write) => Promise<unknown>): Promise<void> {
    for (let n = 0; !this.#isOver; n++) {
      const write: Write = { key, n, id: `${key} ${n}`, begunIn: this.phase, state: 'unknown' };
      writes.push(write);
      try {
        await send(write);
        write.state = this.phase === 'before' || write.begunIn === 'after' ? 'durable' : 'exposed';
      } catch (error) {
        if (Object(error).retryable === false && Object(error).outcome !== 'unknown') this.faults.push(error);
        else if (error instanceof TypeError) this.faults.push(error);
      }
      await sleep(PAUSE_MS);
    }
  }
}

export const idsIn = (writes: readonly Write[], state: Write['state']): string[] =>
  writes.filter((write) => write.state === state).map(({ id }) => id);

export const missing = (wanted: readonly string[], found: readonly string[]): string[] =>
  wanted.filter((id) => !found.includes(id));

/** Expects the first occurrences in `found` to have the order of each key's acknowledged writes. */
export function expectInOrder(what: string, writes: readonly Write[], found: readonly string[]): void {
  for (const key of new Set(writes.map((write) => write.key))) {
    const sent = writes.filter((write) => write.key === key && write.state !== 'unknown').map(({ id }) => id);
    const seen = [...new Set(found)].filter((id) => sent.includes(id));
    expect(seen, `the order of ${what}`).toEqual(sent.filter((id) => seen.includes(id)));
  }
}
