/**
 * Which keys have changed lately, as far as this process has taken part in it, for those who follow a store. All who keep a key say so; whoever follows asks all of them, and goes on where
 * it was when a connection was cut. So a change is missed only when nobody can tell of it any more.
 */
import type { Env } from '@quorate/env';
import { ByteReader, BytesError, ByteWriter, Instant } from '@quorate/patterns/base';
import { crc32c } from '@quorate/patterns/integrity';
import { namedIn } from '../../expiry/expiring-record.ts';
import { decoded } from '../../records/entry.ts';
import type { Change } from '../../records/records.ts';

/** Changes that are remembered. */
const HELD_MAX = 10_000;
/** After which a question is answered though there is nothing new. */
const HOLD_MS = 5000;

/** How far somebody has heard this process. */
export interface Heard {
  /** Of the run of the process that was heard; empty at first. */
  readonly run: string;
  readonly count: number;
}

export interface Told extends Heard {
  /** More has happened than is remembered. */
  readonly isMissing: boolean;
  readonly changed: readonly Changed[];
}

/** One change of a key: the same from all who tell of it. */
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
  /** Of all that were noted. */
  #count = 0;
  #isFollowed = false;
  #isClosed = false;
  /** By namespace: a write costs nothing for those who follow another. */
  readonly #waiting: Map<string, Set<() => void>> = new Map();

  /** `run`: another one each time that the process starts. */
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

  /** Resolves when there is something new, or after a while. */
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

/** Undefined for the answer of a release that does not know the question. */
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
