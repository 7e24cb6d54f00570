import type { Env } from '@quorate/env';
import { ByteWriter, Instant } from '@quorate/patterns/base';
import { LeaderRequest, type LeaderRpc } from './leader/leader-rpc.ts';
import type { LeaderView } from './leader/leader-view.ts';

/** A follower that uses the clock asks the leader again after this long, which bounds the drift. */
const SYNC_EVERY_MS = 10_000;
const SYNC_TIMEOUT_MS = 1000;
const NO_BODY = new Uint8Array(0);

/**
 * A time that all members agree on to within a round trip, whatever their wall clocks say. Tokens expire by it.
 *
 * It starts as this node's wall clock, and then follows the monotonic clock. Followers adopt the leader's time, so it
 * continues across elections.
 */
export class ClusterClock {
  readonly #clock: Env['clock'];
  readonly #view: Pick<LeaderView, 'leader' | 'leads' | 'term'>;
  readonly #rpc: Pick<LeaderRpc, 'ask'>;
  /** The cluster's time minus the monotonic clock. */
  #offsetMs: number;
  #synced: { readonly term: number; readonly until: Instant } | undefined;
  #syncing: Promise<void> | undefined;

  constructor(
    clock: Env['clock'],
    view: Pick<LeaderView, 'leader' | 'leads' | 'term'>,
    rpc: Pick<LeaderRpc, 'ask' | 'respond'>,
  ) {
    this.#clock = clock;
    this.#view = view;
    this.#rpc = rpc;
    this.#offsetMs = clock.wall() - clock.monotonic();
    rpc.respond(LeaderRequest.time, (_body, reply) => {
      const writer = new ByteWriter(16);
      writer.f64(this.now());
      reply(writer.take());
    });
  }

  /** Milliseconds since the Unix epoch. */
  now(): number {
    return this.#clock.monotonic() + this.#offsetMs;
  }

  /** Adopts the leader's time, unless that was done recently. Resolves even if the leader does not answer. */
  sync(): Promise<void> {
    const { leader, leads, term } = this.#view;
    const isRecent = this.#synced?.term === term && this.#clock.monotonic() < this.#synced.until;
    if (leads || leader === undefined || isRecent) return Promise.resolve();
    this.#syncing ??= this.#ask(term).finally(() => {
      this.#syncing = undefined;
    });
    return this.#syncing;
  }

  #ask(term: number): Promise<void> {
    return new Promise((resolve) => {
      this.#rpc.ask(LeaderRequest.time, NO_BODY, SYNC_TIMEOUT_MS, (error, answer) => {
        const now = this.#clock.monotonic();
        if (answer !== undefined && answer.remaining >= 8) this.#offsetMs = answer.f64() - now;
        if (error?.retryable !== true) this.#synced = { term, until: Instant.add(now, SYNC_EVERY_MS) };
        resolve();
      });
    });
  }
}
