/**
 * Who has just fallen silent. SWIM and the connection take seconds to give up on a process that is paused or cut off; calls can go round it long before.
 *
 * There are no heartbeats while all is well, for any answer shows that its sender is there. One that is waited for and says nothing is probed with a question that takes no work, and
 * a φ accrual detector, which has learned how long its probes take, says how surprising the silence is. The detector's clock runs only while a probe is under way.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { PhiAccrualDetector } from '@quorate/patterns/detection';
import { Channels, type PeerTransport, TransportError } from '../transport/index.ts';

/** One that is waited for, and has said nothing for so long, is probed. */
const QUIET_MS = 50;
/** Who was heard no longer ago is taken to be there without a probe. */
const FRESH_MS = 250;
const PROBE_MS = 5000;
const THRESHOLD = 8;
/** Where answers take a millisecond, the threshold is reached after some 100 ms. */
const DETECTOR = { threshold: THRESHOLD, firstIntervalMs: 20, minDeviationMs: 18, maxSamples: 32 } as const;
const NOTHING: Uint8Array = new Uint8Array(0);

interface Watched {
  readonly detector: PhiAccrualDetector;
  /** The detector's clock when the last probe was answered. */
  probedMs: number;
  /** Undefined while no probe is under way. */
  probedAt: Instant | undefined;
  heardAt: Instant;
  /** Questions that it has not answered, and since when there have been any. */
  waiting: number;
  waitingSince: Instant;
  /** Called when it is heard, or found silent. */
  readonly undecided: (() => void)[];
}

export class Suspicions implements Disposable {
  readonly #env: Env;
  readonly #transport: PeerTransport;
  /** Of those that there is a connection with. */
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

  /** φ: 0 for one that is not waited for, 8 where such a silence is as likely as one in 10^8. The time for which this process itself stood still does not count. */
  of(peer: NodeId): number {
    const watched = this.#watched.get(peer);
    if (watched?.probedAt === undefined) return 0;
    const silentMs = this.#ownSince(Math.max(watched.probedAt, watched.heardAt));
    return watched.detector.suspicion(Instant.of(watched.probedMs + silentMs));
  }

  isSilent(peer: NodeId): boolean {
    return this.of(peer) >= THRESHOLD;
  }

  /** An answer is waited for, until the function that is returned is called. */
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

  /** Before something is asked that cannot be asked of another one afterwards: resolves when it is heard, silent or gone. Undefined when that is known already. */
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
    const { clock, timers } = this.#env;
    this.#timer ??= timers.at(Instant.add(clock.monotonic(), QUIET_MS), () => this.#look());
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
      // A release that knows no probes says so, which is an answer too.
      if (error !== undefined && !(error instanceof TransportError && error.code === 'no-handler'))
        return decide(watched);
      watched.probedMs += this.#ownSince(probedAt);
      const wasLate = !watched.detector.available(Instant.of(watched.probedMs));
      watched.detector.heartbeat(Instant.of(watched.probedMs));
      this.heard(peer);
      // The next one tells an outage from a slow link: else some outages in a row would be learned as its pace.
      if (wasLate) this.#probe(peer, watched);
    });
  }

  /** How long this process has been listening since then. */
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
