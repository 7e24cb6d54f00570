import type { Coordinator } from 'quorate/engines';
import type { ExpectStatic } from 'vitest';
import type { Operator } from './operator.fixture.ts';

export interface Stage {
  readonly shared: Coordinator;
  readonly operator: Operator;
  /** A name that no other scenario uses, because all share one backend. */
  readonly name: string;
  readonly expect: ExpectStatic;
}

/** What an operator does, by a sentence about it. */
export type Scenarios = Readonly<Record<string, (stage: Stage) => Promise<void>>>;

/** Processes report their state every few seconds. */
export const WAIT = { timeout: 60_000, interval: 250 };
export const HOUR_MS = 3_600_000;

export const fail = (): never => {
  throw Object.assign(new Error('out of stock'), { retryable: false });
};

export const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
