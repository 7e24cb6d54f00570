/**
 * Detects pauses of this process.
 *
 * During a pause, the peers close their connections to this node. It notices only after writing to them, and then
 * reconnects. Calls that need peers wait for that, because all that were queued during the pause would otherwise fail
 * with an unknown outcome.
 */
import type { Env } from '@quorate/env';
import { sleep, waitAtMost } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { Channels, type PeerTransport } from '../../transport/index.ts';

const TICK_MS = 500;
/**
 * A gap between two ticks that counts as a pause. Peers time out after 2,500 ms, counted from before the first tick.
 */
const PAUSE_MS = 1500;
/** The maximum wait for peers after a pause. */
const WAIT_MAX_MS = 1000;
const RETRY_MS = 20;
const EMPTY: Uint8Array = new Uint8Array(0);

export class PauseDetector implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #transport: PeerTransport;
  readonly #reachable: Set<NodeId> = new Set();
  readonly #listening: Disposable;
  #tickedAt: Instant;
  #timer: Disposable;
  #over: Promise<void> | undefined;
  #count = 0;
  #isClosed = false;

  constructor(env: Pick<Env, 'clock' | 'timers'>, transport: PeerTransport) {
    this.#env = env;
    this.#transport = transport;
    this.#tickedAt = env.clock.monotonic();
    this.#timer = this.#tickLater();
    this.#listening = transport.onReachable((peer, isReachable) => {
      this.#check();
      if (isReachable) this.#reachable.add(peer);
      else this.#reachable.delete(peer);
    });
  }

  /**
   * Resolves when the peers that were connected before a pause have responded again. Returns undefined if there was no
   * recent pause.
   */
  over(): Promise<void> | undefined {
    this.#check();
    return this.#over;
  }

  /**
   * Call this when a request arrives. The returned function tells whether the process was paused just before or since,
   * in which case the sender may have timed out long ago.
   */
  doubt(): () => boolean {
    const count = this.over() === undefined ? this.#count : undefined;
    return () => this.over() !== undefined || count !== this.#count;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer[Symbol.dispose]();
    this.#listening[Symbol.dispose]();
  }

  #tickLater(): Disposable {
    const { clock, timers } = this.#env;
    return timers.at(Instant.add(clock.monotonic(), TICK_MS), () => {
      this.#check();
      this.#tickedAt = clock.monotonic();
      this.#timer = this.#tickLater();
    });
  }

  #check(): void {
    const now = this.#env.clock.monotonic();
    if (now - this.#tickedAt < PAUSE_MS || this.#isClosed) return;
    this.#tickedAt = now;
    this.#count += 1;
    const until = Instant.add(now, WAIT_MAX_MS);
    const answers = Promise.all([...this.#reachable].map((peer) => this.#probe(peer, until)));
    const over = waitAtMost(this.#env, WAIT_MAX_MS, answers).then(() => {
      if (this.#over === over) this.#over = undefined;
    });
    this.#over = over;
  }

  async #probe(peer: NodeId, until: Instant): Promise<void> {
    const responds = (): Promise<boolean> =>
      new Promise((resolve) =>
        this.#transport.request(peer, Channels.probes, EMPTY, WAIT_MAX_MS, (error) => resolve(error === undefined)),
      );
    while (!this.#isClosed && this.#env.clock.monotonic() < until && !(await responds()))
      await sleep(this.#env, RETRY_MS);
  }
}
