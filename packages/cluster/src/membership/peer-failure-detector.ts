/**
 * Detects unresponsive peers quickly, so that calls can avoid them. SWIM and the transport take seconds to give up on a
 * paused or partitioned process.
 *
 * There are no heartbeats, because any response proves liveness. A peer that owes a response and stays silent is
 * probed, and a φ accrual detector rates the silence against earlier probe times. The detector's clock runs only during
 * probes.
 */

import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { PhiAccrualDetector } from '@quorate/patterns/detection';
import { Channels, type PeerTransport, TransportError } from '../transport/index.ts';

/** A peer that owes a response is probed after this much silence. */
const QUIET_MS = 50;
/** A peer heard from within this time is assumed to be alive without a probe. */
const FRESH_MS = 250;
const PROBE_MS = 5000;
const THRESHOLD = 8;
/** With response times of a millisecond, the threshold is reached after about 100 ms. */
const DETECTOR = { threshold: THRESHOLD, firstIntervalMs: 20, minDeviationMs: 18, maxSamples: 32 } as const;
const NOTHING: Uint8Array = new Uint8Array(0);

interface Watched {
  readonly detector: PhiAccrualDetector;
  /** The detector's clock at the last answered probe. */
  probedMs: number;
  /** When the pending probe was sent, if there is one. */
  probedAt: Instant | undefined;
  heardAt: Instant;
  /** The number of unanswered requests, and since when there have been any. */
  waiting: number;
  waitingSince: Instant;
  /** Callbacks to run when the peer responds or is found to be silent. */
  readonly undecided: (() => void)[];
}

/** A fast failure detector for peers that owe a response. */
export class PeerFailureDetector implements Disposable {
  readonly #env: Env;
  readonly #transport: PeerTransport;
  /** The state of each connected peer. */
  readonly #watched: Map<NodeId, Watched> = new Map();
  readonly #listening: Disposable;
  #timer: Disposable | undefined;

  constructor(env: Env, transport: PeerTransport) {
    this.#env = env;
    this.#transport = transport;
    transport.answer(Channels.probes, (_from, _payload, reply) => reply(NOTHING));
    this.#listening = transport.onReachable((peer, isReachable) => {
      this.#forget(peer);
      if (isReachable) this.#watched.set(peer, watchedFrom(env.clock.monotonic()));
    });
  }

  /**
   * The suspicion level φ. It is 0 without a pending probe, and 8 if the silence has a probability of 10^-8. This
   * process's own pauses do not count.
   */
  of(peer: NodeId): number {
    const watched = this.#watched.get(peer);
    if (watched?.probedAt === undefined) return 0;
    const silentMs = this.#ownSince(Math.max(watched.probedAt, watched.heardAt));
    return watched.detector.suspicion(Instant.of(watched.probedMs + silentMs));
  }

  isSilent(peer: NodeId): boolean {
    return this.of(peer) >= THRESHOLD;
  }

  /** Marks a response as expected, until the returned function is called. */
  expect(peer: NodeId): () => void {
    const watched = this.#watched.get(peer);
    if (watched === undefined) return () => {};
    if (watched.waiting++ === 0) watched.waitingSince = this.#env.clock.monotonic();
    this.#lookLater();
    return () => {
      watched.waiting -= 1;
    };
  }

  heard(peer: NodeId): void {
    const watched = this.#watched.get(peer);
    if (watched === undefined) return;
    watched.heardAt = this.#env.clock.monotonic();
    decide(watched);
  }

  /**
   * Probes a peer before a request that cannot be retried elsewhere. Resolves when the peer responds, is found silent
   * or disconnects. Returns `undefined` if its state is already known.
   */
  ascertain(peer: NodeId): Promise<void> | undefined {
    const watched = this.#watched.get(peer);
    if (watched === undefined || this.#env.clock.monotonic() - watched.heardAt <= FRESH_MS) return undefined;
    if (this.isSilent(peer)) return undefined;
    this.#probe(peer, watched);
    this.#lookLater();
    return new Promise((resolve) => watched.undecided.push(resolve));
  }

  [Symbol.dispose](): void {
    this.#listening[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
    for (const peer of this.#watched.keys()) this.#forget(peer);
  }

  #forget(peer: NodeId): void {
    const watched = this.#watched.get(peer);
    this.#watched.delete(peer);
    if (watched !== undefined) decide(watched);
  }

  #lookLater(): void {
    this.#timer ??= after(this.#env, QUIET_MS, () => this.#look());
  }

  #look(): void {
    this.#timer = undefined;
    const now = this.#env.clock.monotonic();
    for (const [peer, watched] of this.#watched) {
      if (this.isSilent(peer)) decide(watched);
      else if (watched.waiting > 0 || watched.undecided.length > 0) {
        if (now - Math.max(watched.heardAt, watched.waitingSince) >= QUIET_MS) this.#probe(peer, watched);
        this.#lookLater();
      }
    }
  }

  #probe(peer: NodeId, watched: Watched): void {
    if (watched.probedAt !== undefined) return;
    const probedAt = this.#env.clock.monotonic();
    watched.probedAt = probedAt;
    this.#transport.request(peer, Channels.probes, NOTHING, PROBE_MS, (error) => {
      watched.probedAt = undefined;
      // A release without probes replies `no-handler`, which also proves liveness.
      if (error !== undefined && !(error instanceof TransportError && error.code === 'no-handler'))
        return decide(watched);
      watched.probedMs += this.#ownSince(probedAt);
      const wasLate = !watched.detector.available(Instant.of(watched.probedMs));
      watched.detector.heartbeat(Instant.of(watched.probedMs));
      this.heard(peer);
      // Probe again to tell an outage from a slow link. Otherwise repeated outages would be learned as normal latency.
      if (wasLate) this.#probe(peer, watched);
    });
  }

  /** The time elapsed since `since`, minus this process's own pause. */
  #ownSince(since: number): number {
    const { clock, loop } = this.#env;
    return Math.max(0, clock.monotonic() - since - loop.delayMs());
  }
}

function watchedFrom(now: Instant): Watched {
  const detector = new PhiAccrualDetector(DETECTOR);
  detector.heartbeat(Instant.of(0));
  return { detector, probedMs: 0, probedAt: undefined, heardAt: now, waiting: 0, waitingSince: now, undecided: [] };
}

function decide({ undecided }: Watched): void {
  if (undecided.length > 0) for (const resolve of undecided.splice(0)) resolve();
}
