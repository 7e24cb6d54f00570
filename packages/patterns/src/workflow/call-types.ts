/** The types of workflow calls. A new type needs a row in the table, which lists what must be decided for it. */

/** What a workflow function can ask for. A `compensation` is not called by the function: it undoes another call. */
export type WorkflowCallType =
  'step' | 'transaction' | 'sleep' | 'receive' | 'waitFor' | 'reply' | 'child' | 'compensation';

/** How the calls of one type behave. */
export interface WorkflowCallTraits {
  /** What ends the call: attempts on a worker, a wait for a time, a signal or an event, or the run of a child. */
  readonly work: 'attempts' | 'wait' | 'child';
  /** Whether the function makes the call and gets its outcome. Only such a call can be cancelled or rewound. */
  readonly isCalled: boolean;
  /** Whether a signal with its name ends it. */
  readonly takesSignal: boolean;
  /** Whether an event of a stream ends it. */
  readonly takesEvent: boolean;
  /** Whether a rate limit or a concurrency limit can hold up its attempts. */
  readonly hasLimits: boolean;
  /** Whether it is compensated unless it was refused, because it can take effect without succeeding. */
  readonly isUndoneAfterFailure: boolean;
}

const TRAITS: Readonly<Record<WorkflowCallType, WorkflowCallTraits>> = {
  step: {
    work: 'attempts',
    isCalled: true,
    takesSignal: false,
    takesEvent: false,
    hasLimits: true,
    isUndoneAfterFailure: true,
  },
  transaction: {
    work: 'attempts',
    isCalled: true,
    takesSignal: false,
    takesEvent: false,
    hasLimits: true,
    isUndoneAfterFailure: false,
  },
  reply: {
    work: 'attempts',
    isCalled: true,
    takesSignal: false,
    takesEvent: false,
    hasLimits: false,
    isUndoneAfterFailure: false,
  },
  sleep: {
    work: 'wait',
    isCalled: true,
    takesSignal: false,
    takesEvent: false,
    hasLimits: false,
    isUndoneAfterFailure: false,
  },
  receive: {
    work: 'wait',
    isCalled: true,
    takesSignal: true,
    takesEvent: false,
    hasLimits: false,
    isUndoneAfterFailure: false,
  },
  waitFor: {
    work: 'wait',
    isCalled: true,
    takesSignal: false,
    takesEvent: true,
    hasLimits: false,
    isUndoneAfterFailure: false,
  },
  // A child that fails compensates itself.
  child: {
    work: 'child',
    isCalled: true,
    takesSignal: false,
    takesEvent: false,
    hasLimits: false,
    isUndoneAfterFailure: false,
  },
  compensation: {
    work: 'attempts',
    isCalled: false,
    takesSignal: false,
    takesEvent: false,
    hasLimits: false,
    isUndoneAfterFailure: false,
  },
};

/** Returns the traits of a call. A type that a later release has stored gets those of a step. */
export const workflowTraitsOf = ({ type }: { readonly type: WorkflowCallType }): WorkflowCallTraits =>
  TRAITS[type] ?? TRAITS.step;
