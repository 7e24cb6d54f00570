/**
 * The one property that strict serializability rests on: a timestamp that is requested after another was returned, on
 * any node, is greater. The oracle (`oracle.ts`) and commit wait (`commit-wait.ts`) both provide it.
 */
import type { Tasks } from '@quorate/env';
import { Rounds } from '../support/rounds.ts';

/** Returns `count` ascending timestamps, or undefined if there are none to be had now. It never rejects. */
export type TimestampSource = (count: number) => Promise<readonly number[] | undefined>;

/** Serves all of this node's callers with one request to the source at a time. */
export class Timestamps {
  readonly #rounds: Rounds<readonly number[] | undefined>;
  /** The number of batches in the next round. */
  #batches = 0;

  constructor(tasks: Tasks, source: TimestampSource) {
    this.#rounds = new Rounds(tasks, () => {
      const count = Math.max(1, this.#batches);
      this.#batches = 0;
      return source(count);
    });
  }

  /** Snapshots may share a timestamp. */
  async forSnapshot(): Promise<number | undefined> {
    return (await this.#rounds.join())?.[0];
  }

  /** Each batch gets its own, so that versionstamps differ between ranges. */
  async forBatch(): Promise<number | undefined> {
    const position = this.#batches++;
    return (await this.#rounds.join())?.[position];
  }
}
