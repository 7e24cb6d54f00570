/** What is stored with a piece of work about the call that has added it. */

/** The carrier of a trace, such as `{ traceparent }`. */
export type TraceContext = Readonly<Record<string, string>>;

/** The property names are part of the stored formats. Neither field counts when contents are compared. */
export interface Caller {
  /** The result of the option `context`, from `Values.encode`. */
  readonly context?: string | undefined;
  readonly trace?: TraceContext | undefined;
}

/**
 * The key of an internal option of `add()`, `start()` and the entries of `addMany()`. A feature sets it when it adds
 * work on behalf of an earlier call, such as the `append()` of an event. See `WorkHooks.callerOf`.
 */
export const CALLER: unique symbol = Symbol('caller');

export interface OnBehalf {
  readonly [CALLER]?: Caller | undefined;
}

export const NO_CALLER: Caller = {};

/** A larger trace context is dropped, because it is stored with every job or event. */
const TRACE_MAX_LENGTH = 2048;

export const isStorableTrace = (trace: TraceContext): boolean =>
  Object.keys(trace).length > 0 && JSON.stringify(trace).length <= TRACE_MAX_LENGTH;

/**
 * Returns the options with which an event starts work on behalf of the call that appended it.
 *
 * @param event As a consumer has received it, and not a copy.
 */
export const onBehalfOf = (event: object): OnBehalf => ({ [CALLER]: (event as OnBehalf)[CALLER] ?? NO_CALLER });
