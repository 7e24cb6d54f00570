/**
 * Wake-ups without a server. One timer polls for commits, and only while something is listening. After a commit, a
 * small query per topic decides whom to wake. Nothing is written.
 */
import { EarliestTimer } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { Notifier } from '../../../runtime/async/notifier.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { Sql } from '../driver/connection.ts';
import { BusyError } from '../driver/errors.ts';

const POLL_MIN_MS = 1;
const POLL_MAX_MS = 8;
/** The interval grows by one millisecond for each of these without a change. */
const BACKOFF_MS = 50;
/** With many topics, the polls take at most a fifth of the time. */
const REST_FACTOR = 4;
/** The pause after a poll has failed. Listeners also poll by themselves, and their requests report the error. */
const RETRY_MS = 100;

/**
 * Inspects a topic after a commit. `true` wakes its listeners and `false` does not. Any other value wakes them if it
 * differs from the previous one.
 */
export type Probe = (sql: Sql) => boolean | number | string | null;

type Read = (work: (sql: Sql) => void) => void;

/** `data_version` changes when another connection commits, and `total_changes()` when this one writes. */
function versionOf(sql: Sql): string {
  const { data_version } = sql.get<{ data_version: number }>('pragma data_version')!;
  return `${data_version} ${sql.get<{ changes: number }>('select total_changes() as changes')!.changes}`;
}

interface Topic {
  readonly probe: Probe;
  listeners: number;
  last?: ReturnType<Probe> | undefined;
}

export class Watcher {
  readonly #env: EngineEnv;
  readonly #read: Read;
  readonly #notifier = new Notifier();
  readonly #topics = new Map<string, Topic>();
  readonly #timer: EarliestTimer;
  /** Undefined if the topics must be probed whatever the next version is. */
  #version: string | undefined;
  #changedAt = 0;
  #restUntil = 0;

  constructor(env: EngineEnv, read: Read) {
    this.#env = env;
    this.#read = read;
    this.#timer = new EarliestTimer(env, () => this.#poll());
  }

  /** Yields whenever `probe` reports something, until `signal` aborts. All listeners of a name pass the same probe. */
  async *listen(name: string, probe: Probe, signal: AbortSignal): AsyncGenerator<void, void> {
    const topic = this.#topics.getOrInsertComputed(name, () => ({ probe, listeners: 0 }));
    topic.listeners += 1;
    // The change that the new listener waits for may have happened since it last looked.
    topic.last = undefined;
    this.poke();
    try {
      yield* this.#notifier.listen(name, signal);
    } finally {
      topic.listeners -= 1;
      if (topic.listeners === 0) this.#topics.delete(name);
      if (this.#topics.size === 0) this.#timer.clear();
    }
  }

  /** Probes the topics soon. */
  poke(): void {
    if (this.#topics.size === 0) return;
    this.#version = undefined;
    this.#timer.arm(Instant.of(this.#restUntil));
  }

  #poll(): void {
    const { clock } = this.#env;
    const startedAt = clock.monotonic();
    let restMs = RETRY_MS;
    try {
      this.#read((sql) => {
        const version = versionOf(sql);
        if (version === this.#version) return;
        this.#probeAll(sql);
        this.#version = version;
        this.#changedAt = startedAt;
      });
      restMs = Math.min(POLL_MAX_MS, Math.max(POLL_MIN_MS, (startedAt - this.#changedAt) / BACKOFF_MS));
    } catch (error) {
      this.#version = undefined;
      // The application's transaction may add work, and the gap before its next one may be short.
      if (error instanceof BusyError) restMs = POLL_MIN_MS;
    }
    const now = clock.monotonic();
    this.#restUntil = now + Math.min(RETRY_MS, REST_FACTOR * (now - startedAt));
    this.#timer.arm(Instant.of(Math.max(this.#restUntil, startedAt + restMs)));
  }

  #probeAll(sql: Sql): void {
    for (const [name, topic] of this.#topics) {
      const value = topic.probe(sql);
      if (value === true || (value !== false && value !== topic.last)) this.#notifier.notify(name);
      topic.last = value;
    }
  }
}
