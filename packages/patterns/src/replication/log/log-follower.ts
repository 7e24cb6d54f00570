/**
 * The follower role of `log-replica.ts`. It fetches from the leader, one request at a time, and truncates its log where
 * it diverges from the leader's.
 *
 * It never truncates to its high-water mark, which lags behind the acknowledged records (both scenarios of KIP-101).
 * Instead, it truncates to where its last generation ends in the leader's log, and repeats that with earlier
 * generations until the logs match (KIP-279).
 */
import { Instant } from '../../base/index.ts';
import type { LogState } from './log-state.ts';
import type { LogEffect, LogMessage } from './log-types.ts';

type Of<Kind extends LogMessage['kind']> = Extract<LogMessage, { readonly kind: Kind }>;

/** A leader's response to a fetch. */
type FetchResponse = Of<'records' | 'diverged' | 'restart'>;

interface LogFollowerOptions {
  readonly fetchTimeoutMs: number;
  readonly writesMax: number;
}

export class LogFollower {
  readonly leader: string;
  readonly #options: LogFollowerOptions;
  readonly #state: LogState;
  #id = 0;
  #answered = 0;
  #asked: { readonly id: number; readonly at: Instant } | undefined;
  #heldSent = -1;

  constructor(leader: string, options: LogFollowerOptions, state: LogState) {
    this.leader = leader;
    this.#options = options;
    this.#state = state;
  }

  get deadline(): Instant | undefined {
    return this.#asked === undefined ? undefined : Instant.add(this.#asked.at, this.#options.fetchTimeoutMs);
  }

  fetch(now: Instant, out: LogEffect[]): void {
    const state = this.#state;
    this.#asked = undefined;
    // Backpressure: stop fetching while the disk is behind. `persisted` resumes it.
    if (state.writes > this.#options.writesMax) return;
    this.#id += 1;
    this.#asked = { id: this.#id, at: now };
    const { generation, end, highWaterMark } = state;
    const message: LogMessage = {
      kind: 'fetch',
      generation,
      id: this.#id,
      from: end,
      latest: state.history.latest,
      mark: highWaterMark,
      answered: this.#answered,
      held: this.#held,
    };
    // The first fetch waits until the promise for this generation is durable. Later ones need not wait.
    out.push({ kind: 'send', to: this.leader, message, after: this.#answered === 0 ? state.pending : 0 });
  }

  answer(message: FetchResponse, now: Instant, out: LogEffect[]): void {
    if (this.#asked?.id !== message.id) return;
    const { at } = this.#asked;
    this.#asked = undefined;
    this.#answered = message.id;
    switch (message.kind) {
      case 'records':
        if (message.from === this.#state.end) this.#records(message, at, out);
        break;
      case 'diverged':
        this.#diverged(message, out);
        break;
      case 'restart':
        this.#state.restart(message.start, out);
    }
    this.fetch(now, out);
  }

  persisted(now: Instant, out: LogEffect[]): void {
    const held = this.#held;
    if (held !== undefined && held > this.#heldSent) {
      this.#heldSent = held;
      const message = { kind: 'held', generation: this.#state.generation, end: held } as const;
      out.push({ kind: 'send', to: this.leader, message, after: 0 });
    }
    if (this.#asked === undefined) this.fetch(now, out);
  }

  tick(now: Instant, out: LogEffect[]): void {
    const { deadline } = this;
    if (deadline !== undefined && now >= deadline) this.fetch(now, out);
  }

  /**
   * The durable end to report to the leader. Undefined until the log is durably synced to this generation, because it
   * may lack acknowledged records before that.
   */
  get #held(): number | undefined {
    return this.#state.durableSynced === this.#state.generation ? this.#state.durableEnd : undefined;
  }

  #records(message: Of<'records'>, askedAt: Instant, out: LogEffect[]): void {
    const state = this.#state;
    const wasSynced = state.synced === state.generation;
    if (message.from + message.count >= message.generationStart) state.synced = state.generation;
    if (message.count > 0) state.append(message.count, message.run, out);
    else if (!wasSynced && state.synced === state.generation) state.persist({}, out);
    state.raiseMark(message.mark, out);
    state.raiseLowMark(message.lowMark, out);
    const { confirmedAgoMs } = message;
    if (confirmedAgoMs === undefined || state.end < message.mark) return;
    state.freshAsOf = Instant.of(Math.max(state.freshAsOf, askedAt - confirmedAgoMs));
  }

  #diverged({ run, end }: Of<'diverged'>, out: LogEffect[]): void {
    const state = this.#state;
    const to = Math.min(end, state.history.endOf(run, state.end).end);
    if (to < state.end) state.truncate(Math.max(to, state.start), out);
  }
}
