/** A workflow program as data, with the signals and the cancellation that its run is sent. */

interface CallBase {
  /** Unique in the program, except that a receive has the name of its signal. */
  readonly name: string;
  readonly cleanup: boolean;
}

export interface Step extends CallBase {
  readonly kind: 'step';
  readonly durationMs: number;
  /** How many of its first attempts throw an error that can be retried. */
  readonly failures: number;
  /** What the attempts after those do. */
  readonly ending: 'succeeds' | 'fails' | 'refuses';
  readonly attemptsMax: number;
  readonly retryDelayMs: number;
  readonly ignoresAbort: boolean;
  /** The limits that it shares with the other steps of the program. */
  readonly limits?: readonly ('permit' | 'quota')[] | undefined;
  readonly compensates: boolean;
}

export interface Sleep extends CallBase {
  readonly kind: 'sleep';
  readonly ms: number;
}

export interface Receive extends CallBase {
  readonly kind: 'receive';
  readonly timeoutMs: number | undefined;
}

/** The reply to the request whose value is `to`. It is not part of a program, which has an {@link Answer} instead. */
export interface Reply extends CallBase {
  readonly kind: 'reply';
  readonly to: string;
}

export interface Child extends CallBase {
  readonly kind: 'child';
  readonly body: Block;
  readonly compensates: boolean;
}

export type Call = Step | Sleep | Receive | Child;

/**
 * The last two are races that are built by hand. `firstOf` passes the `resolve` of a new promise to the `then()` of
 * each member, and `firstOfWrapped` passes callbacks of its own.
 */
export interface Combinator {
  readonly kind: 'Promise.all' | 'Promise.race' | 'Promise.any' | 'wf.race' | 'firstOf' | 'firstOfWrapped';
  readonly members: readonly (Expression | AsyncFunction)[];
}

export interface AsyncFunction {
  readonly kind: 'function';
  readonly body: Block;
}

export type Expression = Call | Combinator;

/** Races one receive against a new sleep up to `times` times, and runs `body` whenever no signal has come. */
export interface Reminder {
  readonly kind: 'remind';
  readonly receive: Receive;
  readonly sleep: Sleep;
  readonly times: number;
  readonly body: Block;
}

/** Waits for a request. If one comes, it runs `body`, and then replies. */
export interface Answer {
  readonly kind: 'answer';
  readonly request: Receive;
  readonly body: Block;
}

export interface Try {
  readonly kind: 'try';
  readonly body: Block;
  readonly handler: Block | undefined;
  /** Whether the handler ends by throwing the error that it has caught. */
  readonly rethrows?: boolean;
  readonly finalizer: Block | undefined;
}

export type Statement =
  | Expression
  | Reminder
  | Answer
  | Try
  | { readonly kind: 'if'; readonly condition: Expression; readonly body: Block; readonly otherwise: Block }
  | { readonly kind: 'loop'; readonly times: number; readonly body: Block }
  | { readonly kind: 'throw'; readonly message: string };

/** Its value is that of its last statement. */
export type Block = readonly Statement[];

export type Input =
  | { readonly kind: 'signal'; readonly atMs: number; readonly name: string; readonly value: string }
  | {
      readonly kind: 'cancel';
      readonly atMs: number;
      /** When a parent has last posted it. That is later than `atMs` if a failover has lost the first message. */
      readonly postedMs?: number | undefined;
    };

export interface Program {
  readonly body: Block;
  /** The function restarts with each of these in turn, instead of returning. */
  readonly restarts: readonly Block[];
  /** Whether the run is redriven if it fails. */
  readonly isRedriven: boolean;
  /** What the caller passes if the redrive is refused. Default `keep`. */
  readonly afterUndone?: 'keep' | 'repeat';
  /** The signals with this name are events of a stream instead, and their receives are calls of `wf.waitFor()`. */
  readonly eventName?: string | undefined;
  /** In the order of their times, which count from the start of the run. */
  readonly inputs: readonly Input[];
}
