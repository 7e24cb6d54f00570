/** What the workloads need from Quorate or a peer. Each contender is opened in a caller and in a worker process. */

export const STEPS = 10;
/** The runs in flight, and how many runs or jobs a worker may handle at a time. */
export const IN_FLIGHT = 200;
/** The signals that one run receives. */
export const SIGNALS = 15;

export type Feature = 'workflows' | 'jobs' | 'events' | 'actors';

/** A peer has only the methods of its features. */
export interface System {
  /** Starts a run of `STEPS` steps, and waits for its result. */
  run?(id: string, payload: string): Promise<unknown>;
  /**
   * Starts a run that takes `steps` steps, and then receives `SIGNALS` signals. It calls `onHandled` in a step before
   * the first signal and after each. Called in the worker.
   */
  listen?(id: string, steps: number): Promise<unknown>;
  signal?(id: string, index: number, payload: string): Promise<unknown>;
  add?(payload: string): Promise<unknown>;
  append?(events: readonly { readonly key: string; readonly body: string }[]): Promise<unknown>;
  /** Stores the payload and a count in an actor. */
  call?(key: string, payload: string): Promise<unknown>;
}

export interface Setup {
  /** The contender's server, behind a proxy that adds `delayMs` to each round trip. */
  readonly url: string;
  readonly delayMs: number;
  /** The same server without the proxy. */
  readonly directUrl: string;
  readonly features: readonly Feature[];
  /** Set to open Quorate in another checkout. */
  readonly checkout?: string | undefined;
}

export interface Opening extends Setup {
  /** Set in the worker, which calls it for each job, event and signal. */
  readonly onHandled: (() => void) | undefined;
}
