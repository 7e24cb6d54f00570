/**
 * A key that lives long gathers the name of each run that has written to it, and every write, comparison and session pays for them. Names of which no write counts any more
 * become marks, like those of a deleted key (`gone.ts`).
 *
 * Not at once: a mark may travel faster than the write that has replaced what it says is gone, and a session that never saw the name cannot tell who is behind.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { DotContext } from '@quorate/patterns/time';
import type { Members } from '../../membership/index.ts';
import { isAboutShares } from '../disk/shares.ts';
import { type Entry, nameOf, type RecordName } from '../records/entry.ts';
import type { Records } from '../records/records.ts';
import type { SyncHorizon } from '../recovery/sync-horizon.ts';
import { spentOf, writersOf } from './tombstones.ts';

/** Beside two for each process: those who live would else take new names all the time. */
const SPARE_NAMES = 8;
const LOOK_MS = 1000;
/** In which all who are there have compared their data several times. */
const SETTLE_MS = 30_000;
const KEYS_AT_ONCE = 256;
/** Others are noticed with their next writer. */
const KEYS_MAX = 10_000;

interface Crowded extends RecordName {
  readonly spent: DotContext;
  readonly sinceMs: number;
}

export interface ActorPruningOptions {
  readonly records: Records;
  readonly members: Pick<Members, 'others'>;
  readonly horizon: Pick<SyncHorizon, 'heardUntilMs'>;
}

export class ActorPruning implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #options: ActorPruningOptions;
  /** The oldest first. */
  readonly #crowded = new Map<string, Crowded>();
  #timer: Disposable | undefined;

  constructor(env: Pick<Env, 'clock' | 'timers'>, options: ActorPruningOptions) {
    this.#env = env;
    this.#options = options;
    options.records.onWriter = (entry) => this.#notice(entry);
  }

  [Symbol.dispose](): void {
    this.#options.records.onWriter = undefined;
    this.#timer?.[Symbol.dispose]();
  }

  #notice(entry: Entry): void {
    const namesMax = SPARE_NAMES + 2 * this.#options.members.others.size;
    if (writersOf(entry).length <= namesMax || this.#crowded.size >= KEYS_MAX) return;
    const { namespace, key } = entry;
    if (this.#crowded.has(nameOf(entry)) || isAboutShares(namespace)) return;
    const spent = spentOf(entry);
    if (spent.actors.length < namesMax) return;
    this.#crowded.set(nameOf(entry), { namespace, key, spent, sinceMs: this.#env.clock.wall() });
    this.#timer ??= this.#later();
  }

  /** For good, once it has begun: `SyncHorizon` takes a pause for a standstill. */
  #later(): Disposable {
    const { clock, timers } = this.#env;
    return timers.at(Instant.add(clock.monotonic(), LOOK_MS), () => {
      this.#retire(this.#options.horizon.heardUntilMs() - SETTLE_MS);
      this.#timer = this.#later();
    });
  }

  #retire(untilMs: number): void {
    const due: Crowded[] = [];
    for (const [name, crowded] of this.#crowded) {
      if (crowded.sinceMs > untilMs || due.length === KEYS_AT_ONCE) break;
      this.#crowded.delete(name);
      due.push(crowded);
    }
    this.#options.records.retire(due);
  }
}
