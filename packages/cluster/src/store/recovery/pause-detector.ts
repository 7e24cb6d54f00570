/**
 * While a process stands still, the others give up their connections with it. It learns so only after it has written into them, and has new ones a moment later. So calls that
 * need others wait for that moment: else all that have queued up meanwhile would fail, with an unknown outcome.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { Channels, type PeerTransport } from '../../transport/index.ts';
import { pause, within } from '../replication/within.ts';

const TICK_MS = 500;
/** Between two ticks. The others wait for 2,500 ms, from before the first of them. */
const STILL_MS = 1500;
/** For those that do not answer. */
const WAIT_MAX_MS = 1000;
const AGAIN_MS = 20;
const NOTHING: Uint8Array = new Uint8Array(0);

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
      this.#look();
      if (isReachable) this.#reachable.add(peer);
      else this.#reachable.delete(peer);
    });
  }

  /** Resolves when those have answered again whom this process had reached before it stood still. Undefined when it has not just done so. */
  over(): Promise<void> | undefined {
    this.#look();
    return this.#over;
  }

  /** For a question that comes now. The function says whether this process has stood still just before, or since: then who has asked may have given up long ago. */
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
      this.#look();
      this.#tickedAt = clock.monotonic();
      this.#timer = this.#tickLater();
    });
  }

  #look(): void {
    const now = this.#env.clock.monotonic();
    if (now - this.#tickedAt < STILL_MS || this.#isClosed) return;
    this.#tickedAt = now;
    this.#count += 1;
    const until = Instant.add(now, WAIT_MAX_MS);
    const answers = Promise.all([...this.#reachable].map((peer) => this.#hear(peer, until)));
    const over = within(this.#env, WAIT_MAX_MS, answers).then(() => {
      if (this.#over === over) this.#over = undefined;
    });
    this.#over = over;
  }

  async #hear(peer: NodeId, until: Instant): Promise<void> {
    const isHeard = (): Promise<boolean> =>
      new Promise((resolve) =>
        this.#transport.request(peer, Channels.probes, NOTHING, WAIT_MAX_MS, (error) => resolve(error === undefined)),
      );
    while (!this.#isClosed && this.#env.clock.monotonic() < until && !(await isHeard()))
      await pause(this.#env, AGAIN_MS);
  }
}
