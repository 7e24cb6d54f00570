/** What is seen of a program on the engine. Times are milliseconds since the start of the simulation. */
import type { WorkflowRunState } from '../definition/run-state.ts';
import type { Input, Step } from './program.fixture.ts';

export type Outcome = { readonly value: unknown } | { readonly error: string };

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
  readonly limits: Step['limits'];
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

/** The `afterUndone` of a redrive. Undefined if the redrive was accepted without one. */
export type Choice = 'keep' | 'repeat' | undefined;

/** What becomes of a call in a redrive. */
export interface Fate {
  /** Whether it gets its earlier outcome without being executed. */
  readonly keeping: 'must' | 'may' | 'never';
  /** Whether it has a new key or id if it is executed. Undefined if either is right. */
  readonly isNew: boolean | undefined;
  /** Whether the signal that it has received is withheld from the redriven run. */
  readonly spending?: 'must' | 'may';
}

/** A run, or its part between two restarts, or its part since a redrive. */
export interface ObservedRun {
  readonly id: string;
  /** How often a message has arrived just before its completion. It could have been a signal for the next run. */
  readonly overtaken?: number | undefined;
  /** The number of restarts before it. */
  readonly generation: number;
  /** The same run before it was redriven. */
  readonly earlier?: ObservedRun | undefined;
  /** By call, what a redrive must do. The model of this run sets it for that of the redriven one. */
  fates?: ReadonlyMap<string, Fate>;
  /** The signals and events that the redrive has withheld from this run. They are not among its `inputs`. */
  readonly spent?: readonly unknown[];
  readonly log: RunLog;
  /** The trace of the function that has ended the run. Empty if no worker was involved. */
  readonly trace: readonly TraceLine[];
  /** The acknowledged inputs that no failover has lost, with the times at which they were sent. */
  readonly inputs: readonly Input[];
  /** By call, when a worker has started its timer. */
  readonly timerStarts: ReadonlyMap<string, number>;
  /** By call, when a worker has stored its reply. */
  readonly repliedAt: ReadonlyMap<string, number>;
  /** By call, the outcome in the journal. That of a step is the token of an execution. */
  readonly recorded: ReadonlyMap<string, Outcome>;
  /** The calls whose compensation is in the journal. */
  readonly compensated: ReadonlySet<string>;
  readonly state: WorkflowRunState | 'restarted';
  /** The result, or the message of the error. */
  readonly outcome: string | undefined;
  readonly startedMs: number;
  /** Whether its cancellation found it without any record. */
  readonly isCancelledUnbegun: boolean;
  readonly finishedMs: number;
  /** The values of the signals that the run still lists. */
  readonly unreceived: readonly unknown[];
}

/** What has happened from the start or a redrive of the root until all runs had ended. */
export interface Life {
  readonly runs: ReadonlyMap<string, ObservedRun>;
  /** By the value of a request, its reply or the reason of its rejection. */
  readonly replies: ReadonlyMap<string, string>;
  /** Set if a redrive has followed. */
  readonly redrive?: { readonly choice: Choice };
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
/** The name of all requests. */
export const REQUEST = 'ask';

export const STREAM = 'events';
/** The body of the events that no call is waiting for. */
export const NOISE = 'noise';

export const generationId = (generation: number): string => (generation === 0 ? ROOT_ID : `${ROOT_ID}#${generation}`);
export const replyTo = (request: string): string => `reply to ${request}`;

/** Returns the token of the execution whose outcome the journal has. */
export function recordedToken({ recorded }: ObservedRun, call: string): unknown {
  const outcome = recorded.get(call);
  return outcome && ('value' in outcome ? outcome.value : outcome.error);
}

export const callId = (name: string, occurrence = 0): string => (occurrence === 0 ? name : `${name}~${occurrence + 1}`);

/** @param epoch The number of restarts of its parent, or 1 if a redrive has given the call a new identity. */
export const childId = (parent: ObservedRun, call: string, epoch: number = parent.generation): string =>
  `${WORKFLOW}/${parent.generation > 0 ? ROOT_ID : parent.id}/${call}${epoch === 0 ? '' : `~r${epoch}`}`;

/** Returns the run of a child call, if it has been started or continued. */
export const childOf = (
  runs: ReadonlyMap<string, ObservedRun>,
  parent: ObservedRun,
  call: string,
): ObservedRun | undefined => runs.get(childId(parent, call)) ?? (parent.earlier && runs.get(childId(parent, call, 1)));

/** Numbers the calls of one function that have the same name. */
export class CallIds {
  readonly #counts = new Map<string, number>();

  next({ name }: { readonly name: string }): string {
    const occurrence = this.#counts.get(name) ?? 0;
    this.#counts.set(name, occurrence + 1);
    return callId(name, occurrence);
  }
}

/** An event counts as its body. */
export const plainValue = (value: unknown): unknown => Object(value).body ?? value;

export const showValue = (value: unknown): string =>
  Array.isArray(value) ? `[${value.map(showValue).join(', ')}]` : String(plainValue(value));

/** The errors that do not come from the program, as a trace shows them. */
export const CANCELLED = 'AbortError';
export const ALL_REJECTED = 'AggregateError';

/** The engine has done something that the model does not allow. */
export class Disagreement extends Error {}
