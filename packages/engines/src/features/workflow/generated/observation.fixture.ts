/** What is seen of a program on the engine. Times are milliseconds since the start of the simulation. */
import type { WorkflowRunState } from '../run-info.ts';
import type { Call, Input } from './program.fixture.ts';

/** One thing that the function has done or learnt. */
export interface TraceLine {
  readonly text: string;
  readonly atMs: number;
}

/** One execution of a step's callback. */
export interface Execution {
  /** Its result, or the message of its error. No other execution has the same. */
  readonly token: string;
  readonly key: string;
  readonly attempt: number;
  readonly worker: number;
  readonly startMs: number;
  /** Both are missing if its worker has crashed meanwhile. */
  endMs?: number;
  ending?: 'succeeds' | 'fails' | 'refuses' | 'throws' | 'aborts';
}

export interface Compensation {
  readonly call: string;
  readonly undoes: string;
  readonly result: unknown;
}

/** What the workflow's own code has seen of one run. Calls are identified by {@link CallIds}. */
export class RunLog {
  /** One for each time that the function was run from the top. */
  readonly traces: { readonly worker: number; readonly lines: TraceLine[] }[] = [];
  readonly executions: Map<string, Execution[]> = new Map();
  readonly compensations: Compensation[] = [];
}

export interface ObservedRun {
  readonly id: string;
  readonly log: RunLog;
  /** The trace of the function that has ended the run. Empty if no worker was involved. */
  readonly trace: readonly TraceLine[];
  /** The acknowledged inputs that no failover has lost, with the times at which they were sent. */
  readonly inputs: readonly Input[];
  /** By call, when a worker has started its timer. */
  readonly timerStarts: ReadonlyMap<string, number>;
  /** By step, the token of the execution whose outcome the journal has. */
  readonly recorded: ReadonlyMap<string, string>;
  readonly state: WorkflowRunState;
  /** The result, or the message of the error. */
  readonly outcome: string | undefined;
  readonly startedMs: number;
  /** Whether its cancellation found it without any record. */
  readonly isCancelledUnbegun: boolean;
  readonly finishedMs: number;
  /** The values of the signals that the run still lists. */
  readonly unreceived: readonly unknown[];
}

/** What a way of running permits. */
export interface Allowances {
  /** Events that are this close count as simultaneous. */
  readonly tieMs: number;
  /** How late the function may learn of an event. */
  readonly lagMs: number;
  /** Whether steps and compensations may be repeated. */
  readonly repeats: boolean;
  /** Whether the function may have seen, and acted on, a history that was then lost. */
  readonly lostHistory: boolean;
}

export const WORKFLOW = 'generated';
export const ROOT_ID = 'run';

export const callId = (name: string, occurrence = 0): string => (occurrence === 0 ? name : `${name}~${occurrence + 1}`);
export const childId = (parentId: string, call: string): string => `${WORKFLOW}/${parentId}/${call}`;

/** Numbers the calls of one function that have the same name. */
export class CallIds {
  readonly #counts = new Map<string, number>();

  next({ name }: Call): string {
    const occurrence = this.#counts.get(name) ?? 0;
    this.#counts.set(name, occurrence + 1);
    return callId(name, occurrence);
  }
}

export const showValue = (value: unknown): string =>
  Array.isArray(value) ? `[${value.map(showValue).join(', ')}]` : String(value);

/** The errors that do not come from the program, as a trace shows them. */
export const CANCELLED = 'AbortError';
export const ALL_REJECTED = 'AggregateError';

/** The engine has done something that the model does not allow. */
export class Disagreement extends Error {}
