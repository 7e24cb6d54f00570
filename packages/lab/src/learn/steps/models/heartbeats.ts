/** Simulates a server that sends heartbeats over a network with occasional delays, and then fails. */
import { Instant } from '@quorate/patterns/base';
import type { FailureDetector } from '@quorate/patterns/detection';
import { parseSeed, SeededStream } from '@quorate/sim/random';

/** The server fails just after its last heartbeat, at ten minutes. */
export const DIES_MS = 600_000;

/**
 * Returns the arrival times of the heartbeats. Most are prompt, but the network sometimes stalls for 0.5 to 4 seconds.
 */
export function arrivals(everyMs: number): readonly number[] {
  const [network, trouble] = [
    new SeededStream(parseSeed('13'), 'delays'),
    new SeededStream(parseSeed('13'), 'trouble'),
  ];
  const held: { readonly from: number; readonly to: number }[] = [];
  for (let from = 0; from < DIES_MS; from += trouble.exponential(50_000))
    if (from > 0) held.push({ from, to: from + trouble.between(500, 4000) });
  const times: number[] = [];
  for (let sentMs = 0; sentMs <= DIES_MS; sentMs += everyMs) {
    const until = held.find(({ from, to }) => from <= sentMs && sentMs < to)?.to ?? 0;
    times.push(Math.max(sentMs + 20 + network.exponential(100), until, times.at(-1) ?? 0));
  }
  return times;
}

export interface Detection {
  /** False alarms: the periods in which the detector considered the live server dead. */
  readonly mistakes: readonly { readonly from: number; readonly to: number }[];
  /** The time from the real failure to its detection. */
  readonly noticedMs: number;
}

export function watch(detector: FailureDetector, heard: readonly number[]): Detection {
  const mistakes: { from: number; to: number }[] = [];
  for (const atMs of heard) {
    const now = Instant.of(atMs);
    if (!detector.available(now)) mistakes.push({ from: detector.deadline!, to: atMs });
    detector.heartbeat(now);
  }
  return { mistakes, noticedMs: detector.deadline! - DIES_MS };
}
