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
const ENTRIES_MAX = 10_000;
/** A long poll is answered after this time even if there are no changes. */
const HOLD_MS = 5000;

/** A subscriber's position in this node's log. */
export interface LogPosition {
  /** The run of the node that the position refers to. Empty in the first request. */
  readonly run: string;
  readonly count: number;
}

export interface LogPage extends LogPosition {
  /** The subscriber's position is no longer in the log. */
  readonly isMissing: boolean;
  readonly changed: readonly Changed[];
}

/** One change of a key. `mark` is a checksum of the change, and is the same on all replicas. */
export interface Changed {
  readonly key: string;
  readonly mark: number;
}

export interface SubscribedStore {
  readonly replicas: number;
  readonly namespace: string;
}

export class ChangeLog implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #run: string;
  readonly #entries: (SubscribedStore & Changed)[] = [];
  /** The total number of changes logged. */
  #count = 0;
  #hasSubscribers = false;
  #isClosed = false;
  /** Long polls by store, so that a write does not wake the subscribers of other stores. */
  readonly #waiting: Map<string, Set<() => void>> = new Map();

  /** `run` must be unique to this run of the process. */
  constructor(env: Pick<Env, 'clock' | 'timers'>, run: string) {
    this.#env = env;
    this.#run = run;
  }

  note(replicas: number, { namespace, key, kind, state }: Change): void {
    if (!this.#hasSubscribers) return;
    const mark = crc32c(0, state);
    for (const each of kind === 'cells' ? namedIn(decoded(kind, state)) : [key]) {
      this.#entries.push({ replicas, namespace, key: each, mark });
      this.#count += 1;
    }
    if (this.#entries.length > 2 * ENTRIES_MAX) this.#entries.splice(0, ENTRIES_MAX);
    this.#wake(namespace);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const namespace of [...this.#waiting.keys()]) this.#wake(namespace);
  }

  /** Serves a long poll. Resolves when there are changes, or after `HOLD_MS`. */
  async answer(body: ByteReader): Promise<Uint8Array> {
    const store = { replicas: body.uint(), namespace: body.text() };
    const position = { run: body.text(), count: body.uint() };
    this.#hasSubscribers = true;
    if (position.run !== this.#run) return written({ ...this.#now, isMissing: false, changed: [] });
    const isMissing = position.count < this.#count - this.#entries.length;
    const until = Instant.add(this.#env.clock.monotonic(), HOLD_MS);
    let changed = this.#since(position.count, store);
    while (!isMissing && changed.length === 0 && !this.#isClosed && this.#env.clock.monotonic() < until) {
      await this.#next(store.namespace, until);
      changed = this.#since(position.count, store);
    }
    return written({ ...this.#now, isMissing, changed });
  }

  get #now(): LogPosition {
    return { run: this.#run, count: this.#count };
  }

  #since(count: number, { replicas, namespace }: SubscribedStore): Changed[] {
    const first = Math.max(0, count - (this.#count - this.#entries.length));
    return this.#entries.slice(first).filter((each) => each.replicas === replicas && each.namespace === namespace);
  }

  #next(namespace: string, until: Instant): Promise<void> {
    const waiting = this.#waiting.getOrInsertComputed(namespace, () => new Set());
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

export function writePoll(
  { replicas, namespace }: SubscribedStore,
  { run, count }: LogPosition,
  writer: ByteWriter,
): void {
  writer.uint(replicas);
  writer.text(namespace);
  writer.text(run);
  writer.uint(count);
}

function written({ run, count, isMissing, changed }: LogPage): Uint8Array {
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

/** Returns undefined for a malformed response. */
export function logPageIn(answer: Uint8Array): LogPage | undefined {
  try {
    return decodeLogPage(new ByteReader(answer));
  } catch (error) {
    if (!(error instanceof BytesError)) throw error;
    return undefined;
  }
}

function decodeLogPage(reader: ByteReader): LogPage {
  const page = { run: reader.text(), count: reader.uint(), isMissing: reader.boolean() };
  const changed = Array.from({ length: reader.count(2) }, () => ({ key: reader.text(), mark: reader.uint() }));
  reader.expectEnd();
  return { ...page, changed };
}
