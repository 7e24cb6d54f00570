/** The quorum settings and faults to measure. */
import type { Delay } from '@quorate/sim/random';

export interface QuorumSetting {
  /** N: the number of replicas of each key. */
  readonly replicas: number;
  /** R: the number of replicas that must respond to a read. */
  readonly answers: number;
  /** W: the number of replicas that must acknowledge a write. */
  readonly copies: number;
  /** Whether other processes stand in for unreachable replicas (sloppy quorum). */
  readonly sloppy: boolean;
}

export const MEASURED_FAULTS = ['none', 'slow', 'partition', 'kill'] as const;
export type MeasuredFault = (typeof MEASURED_FAULTS)[number];

export interface MeasureOptions extends QuorumSetting {
  readonly seed: string;
  /** Number of processes. */
  readonly nodes: number;
  readonly fault: MeasuredFault;
  /** Length of the measurement in simulated seconds. */
  readonly seconds: number;
  /** The one-way message delay. */
  readonly delay: Delay;
}

/** Parses `N/R/W` or `N/R/W/sloppy`, such as `3/2/2`. Throws `RangeError` if it is invalid. */
export function parseQuorumSetting(text: string): QuorumSetting {
  const found = /^(\d{1,4})\/(\d{1,4})\/(\d{1,4})(\/sloppy)?$/.exec(text.trim());
  if (found === null)
    throw new RangeError(
      `"${text}" is not a valid setting: use N/R/W, such as 3/2/2 or 3/2/2/sloppy, separated by commas`,
    );
  const [replicas, answers, copies] = found.slice(1, 4).map(Number) as [number, number, number];
  if (replicas < 1) throw new RangeError(`"${text}": N, the number of replicas, must be at least 1`);
  for (const [name, what, count] of [
    ['R', 'read quorum', answers],
    ['W', 'write quorum', copies],
  ] as const)
    if (count < 1 || count > replicas)
      throw new RangeError(`"${text}": ${name}, the ${what}, must be from 1 to N (${replicas}), got ${count}`);
  return { replicas, answers, copies, sloppy: found[4] !== undefined };
}

export function formatQuorumSetting({ replicas, answers, copies, sloppy }: QuorumSetting): string {
  return `${replicas}/${answers}/${copies}${sloppy ? '/sloppy' : ''}`;
}
