/** Simulates a server that pauses once, and clients that time out and retry. */
import { Instant } from '@quorate/patterns/base';
import { Backoff, Circuit, REFUSED, RetryBudget } from '@quorate/patterns/resilience';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { Lane, Picture } from '../../experiment.ts';
import { EventQueue } from './event-queue.ts';

export const SECONDS = 30;
const CALLS_PER_SECOND = 40;
/** Service time per request, for a capacity of 100 requests per second. */
const WORK_MS = 10;
const TIMEOUT_MS = 1000;
/** The share of responses that the network loses. These are the failures that retries can fix. */
const LOST = 0.04;
const PAUSE_AT_MS = 5000;

export type Guard = 'none' | 'budget' | 'breaker';

export interface Outcome {
  /** For each second, the share of the calls started in it that eventually succeeded. */
  readonly answered: readonly number[];
  readonly calls: number;
  /** Attempts that reached the server, including retries. */
  readonly requests: number;
}

/**
 * Runs the simulation. Each call makes up to `triesMax` attempts if the guard allows, and the server pauses once for
 * `pauseMs`.
 */
export function serve(triesMax: number, guard: Guard, pauseMs: number): Outcome {
  const events = new EventQueue();
  const random = new SeededStream(parseSeed('10'), 'clients');
  const [backoff, budget, circuit] = [
    new Backoff(),
    new RetryBudget({ reservePerSecond: 1 }),
    new Circuit({ openMs: 2000 }),
  ];
  const answered = Array.from({ length: SECONDS }, () => 0);
  const begun = Array.from({ length: SECONDS }, () => 0);
  let [requests, freeAtMs] = [0, 0];

  /** Queues a request and returns its latency. The server also processes requests whose client has timed out. */
  const enqueue = (): number => {
    requests += 1;
    const startMs = Math.max(events.nowMs, freeAtMs);
    const goesOnMs = PAUSE_AT_MS + pauseMs;
    freeAtMs = (startMs >= PAUSE_AT_MS && startMs < goesOnMs ? goesOnMs : startMs) + WORK_MS;
    return freeAtMs - events.nowMs;
  };
  const attempt = (second: number, tried: number): void => {
    const now = Instant.of(events.nowMs);
    const ticket = guard === 'breaker' ? circuit.admit(now) : 0;
    if (ticket === REFUSED) return;
    const tookMs = random.chance(LOST) ? enqueue() + Number.POSITIVE_INFINITY : enqueue();
    const isInTime = tookMs <= TIMEOUT_MS;
    events.after(Math.min(tookMs, TIMEOUT_MS), () => {
      const then = Instant.of(events.nowMs);
      if (guard === 'breaker') circuit.record(ticket, !isInTime, tookMs, then);
      if (isInTime) answered[second]! += 1;
      else if (tried < triesMax && (guard !== 'budget' || budget.withdraw(then)))
        events.after(
          backoff.delayMs(tried, 0, () => random.float()),
          () => attempt(second, tried + 1),
        );
    });
  };
  const call = (): void => {
    const second = Math.floor(events.nowMs / 1000);
    if (second >= SECONDS) return;
    begun[second]! += 1;
    budget.deposit(Instant.of(events.nowMs));
    attempt(second, 1);
    events.after(random.exponential(1000 / CALLS_PER_SECOND), call);
  };
  call();
  events.runUntil((SECONDS + 10) * 1000);
  return {
    answered: answered.map((count, second) => count / begun[second]!),
    calls: begun.reduce((sum, count) => sum + count, 0),
    requests,
  };
}

/** Returns the success rate, averaged over the seconds of the run. */
export const shareAnswered = ({ answered }: Outcome): number =>
  answered.reduce((sum, share) => sum + share, 0) / answered.length;

export const percent = (share: number): string => `${Math.round(100 * share)} %`;

/** Classifies each second by whether more than 80% of its calls succeeded. */
export function spansOf({
  answered,
}: Outcome): readonly { readonly from: number; readonly to: number; readonly look: 'good' | 'bad' }[] {
  return answered.map((share, second) => ({ from: second, to: second + 1, look: share > 0.8 ? 'good' : 'bad' }));
}

export function lanesOf(lanes: readonly Lane[]): Picture {
  const colours = [
    ['good', 'most calls succeed'],
    ['bad', 'many calls fail'],
  ] as const;
  return { kind: 'lanes', until: SECONDS, unit: 's', lanes, colours };
}
