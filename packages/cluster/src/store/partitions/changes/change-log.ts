/**
 * The recent changes of keys on this node, for subscribers of `changes()`.
 *
 * Every replica of a key logs its changes. A subscriber long-polls all storage nodes, and resumes from its last
 * position after a reconnection. It misses a change only if no node still has it in its log.
 */
import type { Env } from '@quorate/env';
import { ByteReader, BytesError, ByteWriter, Instant } from '@quorate/patterns/base';
import { crc32c } from '@quorate/patterns/integrity';
import { namedIn } from '../../expiry/expiring-record.ts';
import { decoded } from '../../records/entry.ts';
import type { Change } from '../../records/records.ts';

/** The minimum number of changes that the log retains. */
const HELD_MAX = 10_000;
/** A long poll is answered after this time even if there are no changes. */
const HOLD_MS = 5000;

/** A subscriber's position in this node's log. */
export interface Heard {
  /** The run of the node that the position refers to. Empty in the first request. */
  readonly run: string;
  readonly count: number;
}

export interface Told extends Heard {
  /** The subscriber's position is no longer in the log. */
  readonly isMissing: boolean;
  readonly changed: readonly Changed[];
}

/** One change of a key. `mark` is a checksum of the change, and is the same on all replicas. */
export interface Changed {
  readonly key: string;
  readonly mark: number;
}

export interface Followed {
  readonly replicas: number;
  readonly namespace: string;
}

export class ChangeLog implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #run: string;
  readonly #held: (Followed & Changed)[] = [];
  /** The total number of changes logged. */
  #count = 0;
  #isFollowed = false;
  #isClosed = false;
  /** Long polls by store, so that a write does not wake the subscribers of other stores. */
  readonly #waiting: Map<string, Set<() => void>> = new Map();

  /** `run` must be unique to this run of the process. */
  constructor(env: Pick<Env, 'clock' | 'timers'>, run: string) {
    this.#env = env;
    this.#run = run;
  }

  note(replicas: number, { namespace, key, kind, state }: Change): void {
    if (!this.#isFollowed) return;
    const mark = crc32c(0, state);
    for (const each of kind === 'cells' ? namedIn(decoded(kind, state)) : [key]) {
      this.#held.push({ replicas, namespace, key: each, mark });
      this.#count += 1;
    }
    if (this.#held.length > 2 * HELD_MAX) this.#held.splice(0, HELD_MAX);
    this.#wake(namespace);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const namespace of [...this.#waiting.keys()]) this.#wake(namespace);
  }

  /** Serves a long poll. Resolves when there are changes, or after `HOLD_MS`. */
  async answer(body: ByteReader): Promise<Uint8Array> {
    const followed = { replicas: body.uint(), namespace: body.text() };
    const heard = { run: body.text(), count: body.uint() };
    this.#isFollowed = true;
    if (heard.run !== this.#run) return written({ ...this.#now, isMissing: false, changed: [] });
    const isMissing = heard.count < this.#count - this.#held.length;
    const until = Instant.add(this.#env.clock.monotonic(), HOLD_MS);
    let changed = this.#since(heard.count, followed);
    while (!isMissing && changed.length === 0 && !this.#isClosed && this.#env.clock.monotonic() < until) {
      await this.#next(followed.namespace, until);
      changed = this.#since(heard.count, followed);
    }
    return written({ ...this.#now, isMissing, changed });
  }

  get #now(): Heard {
    return { run: this.#run, count: this.#count };
  }

  #since(count: number, { replicas, namespace }: Followed): Changed[] {
    const first = Math.max(0, count - (this.#count - this.#held.length));
    return this.#held.slice(first).filter((each) => each.replicas === replicas && each.namespace === namespace);
  }

  #next(namespace: string, until: Instant): Promise<void> {
    const waiting = this.#waiting.get(namespace) ?? new Set();
    this.#waiting.set(namespace, waiting);
    return new Promise((resolve) => {
      const done = (): void => {
        timer[Symbol.dispose]();
        waiting.delete(done);
        if (waiting.size === 0) this.#waiting.delete(namespace);
        resolve();
      };
      const timer = this.#env.timers.at(until, done);
      waiting.add(done);
    });
  }

  #wake(namespace: string): void {
    for (const done of [...(this.#waiting.get(namespace) ?? [])]) done();
  }
}

export function writeFollowed({ replicas, namespace }: Followed, { run, count }: Heard, writer: ByteWriter): void {
  writer.uint(replicas);
  writer.text(namespace);
  writer.text(run);
  writer.uint(count);
}

function written({ run, count, isMissing, changed }: Told): Uint8Array {
  const writer = new ByteWriter(64);
  writer.text(run);
  writer.uint(count);
  writer.boolean(isMissing);
  writer.uint(changed.length);
  for (const { key, mark } of changed) {
    writer.text(key);
    writer.uint(mark);
  }
  return writer.take();
}

/** Returns undefined for the response of a release that does not support this request. */
export function toldIn(answer: Uint8Array): Told | undefined {
  try {
    return readTold(new ByteReader(answer));
  } catch (error) {
    if (!(error instanceof BytesError)) throw error;
    return undefined;
  }
}

function readTold(reader: ByteReader): Told {
  const told = { run: reader.text(), count: reader.uint(), isMissing: reader.boolean() };
  const changed = Array.from({ length: reader.count(2) }, () => ({ key: reader.text(), mark: reader.uint() }));
  reader.expectEnd();
  return { ...told, changed };
}
