import { Instant, type Kernel, type KernelSubject } from '@quorate/patterns/base';
import {
  type FailureDetector,
  PhiAccrualDetector,
  Probe,
  type ProbeEffect,
  type ProbeInput,
  ProbeRelay,
  type ProbeRelayEffect,
  type ProbeRelayInput,
  TimeoutDetector,
} from '@quorate/patterns/detection';

type ListenerInput = { readonly kind: 'heartbeat' | 'tick' } | { readonly kind: 'stalled'; readonly delayMs: number };

/** Wraps a failure detector and requests a heartbeat from its peer at a fixed interval. */
class Listener implements Kernel<ListenerInput, 'ask'> {
  readonly detector: FailureDetector;
  readonly #intervalMs: number;
  #askAt = Instant.of(0);
  /** When the peer was last suspected. */
  suspectedAt = Number.NEGATIVE_INFINITY;
  /** Counts the events that may lower the suspicion level: heartbeats and local stalls. */
  resets = 0;

  constructor(detector: FailureDetector, intervalMs: number) {
    this.detector = detector;
    this.#intervalMs = intervalMs;
  }

  get deadline(): Instant {
    const { deadline = this.#askAt } = this.detector;
    return Instant.of(deadline > this.suspectedAt ? Math.min(this.#askAt, deadline) : this.#askAt);
  }

  step(input: ListenerInput, now: Instant, out: 'ask'[]): void {
    if (input.kind !== 'tick') this.resets += 1;
    if (input.kind === 'heartbeat') this.detector.heartbeat(now);
    else if (input.kind === 'stalled') this.detector.stalled(input.delayMs, now);
    if (!this.detector.available(now)) this.suspectedAt = now;
    if (now < this.#askAt) return;
    this.#askAt = Instant.add(now, this.#intervalMs);
    out.push('ask');
  }
}

/** A peer that has responded for a long time must not be suspected. A dead peer must be. */
export const detector = (open: () => FailureDetector, intervalMs: number): KernelSubject<ListenerInput, 'ask'> => ({
  calmMs: 100 * intervalMs,
  // Limit pauses, because a very long gap between heartbeats is indistinguishable from a crash and restart.
  pauseMaxMs: 10 * intervalMs,
  open(random) {
    const kernel = new Listener(open(), intervalMs);
    const isMortal = random(4) === 0;
    let isDead = false;
    let last = { resets: 0, suspicion: 0 };
    return {
      kernel,
      move: () => (random(8) === 0 ? { kind: 'stalled', delayMs: random(2 * intervalMs) } : undefined),
      calm() {
        isDead = isMortal;
        return [];
      },
      answer: () => (isDead ? [] : [{ kind: 'heartbeat' }]),
      broken(now) {
        const at = Instant.of(now);
        const suspicion = kernel.detector.suspicion(at);
        if (!(suspicion >= 0 && suspicion < Number.POSITIVE_INFINITY)) return `the suspicion level is ${suspicion}`;
        const { deadline } = kernel.detector;
        if (kernel.detector.available(at) !== (deadline === undefined || now < deadline))
          return `available() disagrees with the deadline ${deadline}`;
        const before = last;
        last = { resets: kernel.resets, suspicion };
        return before.resets === last.resets && suspicion < before.suspicion
          ? `the suspicion level fell from ${before.suspicion} to ${suspicion} without a heartbeat`
          : undefined;
      },
      unfinished(now) {
        if (isDead) return kernel.detector.available(Instant.of(now)) ? 'a dead peer is not suspected' : undefined;
        const { suspectedAt } = kernel;
        return suspectedAt > now - 50 * intervalMs ? `a responsive peer was suspected at ${suspectedAt}` : undefined;
      },
    };
  },
});

export const timeoutDetector = detector(() => new TimeoutDetector(3_000), 1_000);
export const phiDetector = detector(() => new PhiAccrualDetector(), 1_000);
/** Heartbeats are slower than the detector's initial estimate. */
export const slowPhiDetector = detector(() => new PhiAccrualDetector(), 5_000);

/** Consecutive probes of peers that respond directly or through relays. */
export const probe: KernelSubject<ProbeInput, ProbeEffect> = {
  open(random) {
    const kernel = new Probe({ directTimeoutMs: 500, periodMs: 1_000 });
    const targets = new Map<number, string>();
    let asked = 0;
    let judged = 0;
    let violation: string | undefined;
    let isCalm = false;
    const start = (): ProbeInput => {
      asked += 1;
      targets.set(asked, `peer ${asked}`);
      return { kind: 'probe', seq: asked, target: `peer ${asked}`, relays: ['x', 'y'] };
    };
    return {
      kernel,
      move: () => (kernel.idle ? start() : random(8) === 0 ? { kind: 'stalled' } : undefined),
      isLocal: ({ kind }) => kind === 'verdict',
      answer(effect) {
        if (effect.kind !== 'verdict')
          return random(4) === 0 && effect.kind === 'ping-req'
            ? [{ kind: 'nack', seq: effect.seq, from: effect.via }]
            : [{ kind: 'ack', seq: effect.seq }];
        judged += 1;
        if (effect.target !== targets.get(asked))
          violation = `a verdict on ${effect.target} arrived during the probe of peer ${asked}`;
        if (isCalm && !effect.alive) violation = `${effect.target} responded in time but was declared dead`;
        return [];
      },
      calm() {
        isCalm = kernel.idle;
        return kernel.idle ? [start()] : [];
      },
      broken: () => violation,
      unfinished: () => (judged === asked ? undefined : `${judged} of ${asked} probes came to a verdict`),
    };
  },
};

/** Every indirect probe request must be answered exactly once. */
export const probeRelay: KernelSubject<ProbeRelayInput, ProbeRelayEffect> = {
  open(random) {
    const kernel = new ProbeRelay({ nackAfterMs: 400, maxPending: 5 });
    const answered = new Set<number>();
    let asked = 0;
    let violation: string | undefined;
    return {
      kernel,
      move() {
        if (random(8) === 0) return { kind: 'stalled' };
        asked += 1;
        return { kind: 'ping-req', from: 'a', askedSeq: asked, target: 'b', seq: asked };
      },
      isLocal: ({ kind }) => kind !== 'ping',
      answer(effect) {
        if (effect.kind === 'ping') return [{ kind: 'ack', seq: effect.seq }];
        if (answered.has(effect.seq)) violation = `${effect.seq} is answered twice`;
        answered.add(effect.seq);
        return [];
      },
      broken: () => violation,
      unfinished: () => (answered.size === asked ? undefined : `${answered.size} of ${asked} were answered`),
    };
  },
};
