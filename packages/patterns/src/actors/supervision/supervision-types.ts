import type { RandomNumber } from '../../base/index.ts';
import type { BackoffOptions } from '../../resilience/retries/backoff.ts';
import type { RestartIntensityOptions } from './restart-intensity.ts';

/** Which children restart when one fails: only that child, all children, or that child and those started after it. */
export type Strategy = 'one-for-one' | 'one-for-all' | 'rest-for-one';

/**
 * When a child is restarted: `permanent` always, `transient` only after an error, `temporary` never (it is removed).
 */
export type RestartType = 'permanent' | 'transient' | 'temporary';

/**
 * How a child is stopped. `ask` requests a stop and kills it after `timeoutMs`, `wait` requests a stop without a
 * timeout, and `kill` kills it immediately.
 */
export type StopPolicy =
  { readonly kind: 'ask'; readonly timeoutMs: number } | { readonly kind: 'wait' } | { readonly kind: 'kill' };

export interface ChildSpec {
  /** Unique among the children of its supervisor. */
  readonly id: string;
  /** Default permanent. */
  readonly restart?: RestartType;
  /** Default: request a stop, and kill after 5,000 ms. */
  readonly stop?: StopPolicy;
}

export interface SupervisorOptions {
  readonly strategy: Strategy;
  readonly intensity?: RestartIntensityOptions;
  /** In the order in which they are started. */
  readonly children?: readonly ChildSpec[];
  /** Maximum number of children. Default 10,000. */
  readonly childrenMax?: number;
  /** Delay before a failed child is restarted. Default: none, as in OTP. */
  readonly backoff?: BackoffOptions;
  /** A child's backoff is reset after it has run for this long. Default 60,000. */
  readonly stableMs?: number;
  /** Random source for jitter. Required with `backoff`. */
  readonly random?: RandomNumber;
}

/** A child's exit reason. `shutdown` is an orderly exit on request. */
export type ChildEnd = 'normal' | 'shutdown' | 'error';

/**
 * What to do with a child that failed and is suspended: continue with the next message, replace it, stop it, or fail
 * the supervisor too.
 */
export type Directive = 'resume' | 'restart' | 'stop' | 'escalate';

/** A lifecycle event of a child. `exited` is reported for every exit, including after `stop` and `kill`. */
export type ChildEvent =
  | { readonly kind: 'started' | 'start-failed' }
  | { readonly kind: 'exited'; readonly how: ChildEnd }
  | { readonly kind: 'failed'; readonly directive: Directive };

export type SupervisorInput =
  | { readonly kind: 'start' | 'stop' | 'tick' }
  | (ChildEvent & { readonly child: string; readonly generation: number })
  /** Appends a child. */
  | { readonly kind: 'add'; readonly spec: ChildSpec }
  | { readonly kind: 'remove'; readonly child: string };

/**
 * Why a supervisor terminated: it was told to stop, a child failed during startup, the restart intensity was exceeded,
 * or a child's failure was escalated. Its parent treats all but `stopped` as a failure.
 */
export type DownReason = 'stopped' | 'start-failed' | 'too-many-restarts' | 'escalated';

export type SupervisorEffect =
  /** Start the child, then report `started` or `start-failed`. No other instance of it is running. */
  | { readonly kind: 'start'; readonly child: string; readonly generation: number }
  /** Stop the child, then report `exited`. May arrive while the child is still starting. */
  | { readonly kind: 'stop'; readonly child: string; readonly generation: number }
  | { readonly kind: 'kill'; readonly child: string; readonly generation: number }
  | { readonly kind: 'resume'; readonly child: string; readonly generation: number }
  /** All initial children have started. */
  | { readonly kind: 'up' }
  /** The supervisor and all its children have stopped. `child` is the child that caused this, if any. */
  | { readonly kind: 'down'; readonly reason: DownReason; readonly child: string | undefined }
  /** An `add` failed: `childrenMax` is reached, the child failed to start, or the supervisor is shutting down. */
  | { readonly kind: 'not-added'; readonly child: string; readonly why: 'full' | 'start-failed' | 'ended' }
  /** The child has exited and will not be restarted. Temporary and removed children are dropped from the list. */
  | { readonly kind: 'ended'; readonly child: string };
