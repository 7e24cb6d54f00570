import type { PointInTime } from '@quorate/engines';
import { checkAbove, checkFunction, checkKnown, invalid, shown } from '@quorate/engines/internal';
import { NAME } from '../runtime/keys.ts';

/** Options of one call, or of all calls through one stub. */
export interface ActorCallOptions {
  /**
   * An idempotency key. For a day after a call has succeeded, another call to the same actor with this key returns the
   * stored result. If its method or arguments differ, it fails with `mismatch`. Reads ignore the key.
   */
  readonly key?: string | undefined;
  /** How long the call may take, including retries, in milliseconds. Defaults to the timeout of the type. */
  readonly timeoutMs?: number | undefined;
  /** Stops waiting. A call rejects with the signal's reason, and may still be applied. A subscription ends. */
  readonly signal?: AbortSignal | undefined;
}

/** When an alarm fires: after a delay in milliseconds, or at a time on the backend's clock. */
export type AlarmTime = { readonly delayMs: number } | { readonly runAt: PointInTime | number };

/** The second argument of {@link ActorSelf.alarm}. */
export type AlarmOptions = AlarmTime & {
  /** Distinguishes alarms that share a handler, which receives it as its third argument. Up to 256 characters. */
  readonly id?: string | undefined;
  /** A value that the handler receives as its second argument. */
  readonly argument?: unknown;
};

/** The first argument of a handler in `reads`. */
export interface ActorReader<State> {
  /** The id of this actor. */
  readonly id: string;
  /** A copy of the last committed state. Changes to it are not saved. */
  readonly state: State;
  /** Aborts when the call has timed out, or this process has lost the actor. */
  readonly signal: AbortSignal;
  /**
   * Returns a stub for another actor. Its calls take effect even if this handler fails afterwards. If this handler runs
   * again, they return their first results instead of taking effect twice, and fail with `mismatch` if their arguments
   * have changed.
   *
   * A call is recognised by its target, its method and how often the handler has called that method. One that has
   * failed or changed nothing runs again. Each call writes a row, which is deleted after the outer call's timeout, or
   * after a day for alarms, messages and calls with a key. Reads write none.
   */
  call<D extends AnyActor>(actor: D, id: string, options?: ActorCallOptions): ActorStub<D>;
}

/** The first argument of a handler in `calls` or `alarms`. It is valid only until the handler ends. */
export interface ActorSelf<State, Alarm extends string = string> extends ActorReader<State> {
  /**
   * The actor's state. Change or replace it. It is saved if the handler returns, and restored if the handler throws.
   */
  state: State;
  /** Stays the same if the handler runs again after a failure. Use it as the idempotency key of outside effects. */
  readonly callId: string;
  /**
   * Sets an alarm, replacing any with the same name and id. It is saved with the state. An actor can have 1,000 alarms.
   *
   * @example
   * self.alarm('release', { delayMs: 60_000, id: seat, argument: { customer } });
   */
  alarm(name: Alarm, options: AlarmOptions): void;
  /** Cancels the alarm with this name and id, if it is set. */
  cancelAlarm(name: Alarm, id?: string): void;
  /**
   * Returns a stub whose methods queue a message for another actor, or for this one. Messages are saved with the state
   * and then delivered exactly once, in order for each receiver. A message whose handler keeps failing is overtaken by
   * later ones: see the option `deferAfterFailures`.
   *
   * An actor can have 1,000 undelivered messages.
   */
  send<D extends AnyActor>(actor: D, id: string): ActorSender<D>;
  /** Deletes the state and cancels all alarms. The next call starts from the initial state. */
  remove(): void;
}

// biome-ignore lint/suspicious/noExplicitAny: only `any` lets a handler declare the types of its own parameters
type Handlers<Self> = Readonly<Record<string, (self: Self, ...args: any[]) => unknown>>;

/** The second argument of {@link defineActor}. */
export interface ActorSpec<State, Calls, Reads, Alarm extends string> {
  /**
   * Returns the state of an actor that has none stored. States, arguments and results cannot contain instances of
   * classes with methods.
   *
   * It is stored when a handler in `calls` or `alarms` has used `self.state` and succeeded. Until then, each read gets
   * a new initial state.
   */
  readonly state: () => State;
  /** Methods that may change the actor. An actor runs one of them at a time, including its awaits. */
  readonly calls: Calls & Handlers<ActorSelf<NoInfer<State>, NoInfer<Alarm>>>;
  /** Methods that see the committed state, without waiting for running calls. */
  readonly reads?: Reads & Handlers<ActorReader<NoInfer<State>>>;
  /**
   * The handlers of alarms, by name. Each receives the alarm's argument and id. One that throws is retried.
   *
   * The retries are at most about five minutes apart. If a type is no longer deployed, its alarms stay stored and do
   * not fire, with a `QUORATE_ACTORS` warning.
   */
  readonly alarms?: {
    // biome-ignore lint/suspicious/noExplicitAny: only `any` lets a handler declare the type of its argument
    readonly [Name in Alarm]: (self: ActorSelf<NoInfer<State>, NoInfer<Alarm>>, argument: any, id: string) => unknown;
  };
  /** How long each call, message or alarm may take, in milliseconds. Defaults to `timeoutMs` of `startActors`. */
  readonly timeoutMs?: number;
  /** How many actors of this type may run alarms at the same time in one process. Default 256. */
  readonly alarmsConcurrentMax?: number;
  /** The version of the state's format. Default 1. */
  readonly version?: number;
  /** Converts a state that was stored with an earlier version. Required if `version` is greater than 1. */
  // biome-ignore lint/suspicious/noExplicitAny: the types of earlier versions no longer exist
  readonly migrate?: (state: any, version: number) => NoInfer<State>;
}

/** A type of actor, from {@link defineActor}. */
export interface ActorDefinition<Calls = unknown, Reads = unknown> {
  /** The name under which actors of this type are stored. */
  readonly name: string;
  /** The version of the state's format. */
  readonly version: number;
  /** The handlers of calls. */
  readonly calls: Calls;
  /** The handlers of reads. */
  readonly reads: Reads;
}

/** Any result of {@link defineActor}. */
export type AnyActor = ActorDefinition;

type ArgumentsOf<Handler> = Handler extends (self: never, ...args: infer Arguments) => unknown ? Arguments : never;
type ResultOf<Handler> = Handler extends (...args: never) => infer Result ? Awaited<Result> : never;
type Methods<H> = { readonly [Name in keyof H]: (...args: ArgumentsOf<H[Name]>) => Promise<ResultOf<H[Name]>> };

/** A method in `reads`, as seen by a caller. */
export interface ActorRead<Arguments extends readonly unknown[], Result> {
  /** Returns the result for the committed state. */
  (...args: Arguments): Promise<Result>;
  /**
   * Yields the current result, and then the new one after each commit that changes it. A slow subscriber skips to the
   * latest. It continues through moves, crashes and outages. It ends when the loop is left, the stub's `signal` aborts
   * or the actors are closed, and throws if the handler does.
   *
   * It also throws if the first value does not arrive within the timeout. The subscribers of one read in one process
   * share one request.
   *
   * @example
   * for await (const items of actors.cart('ann', { signal }).items.subscribe()) render(items);
   */
  readonly subscribe: (...args: Arguments) => AsyncGenerator<Result, void>;
}

type ReadMethods<H> = { readonly [Name in keyof H]: ActorRead<ArgumentsOf<H[Name]>, ResultOf<H[Name]>> };

/** The calls and reads of one actor, as seen by a caller. */
export type ActorStub<D extends AnyActor> = Methods<D['calls']> & ReadMethods<D['reads']>;

/** The calls of one actor, as one-way messages. See {@link ActorSelf.send}. */
export type ActorSender<D extends AnyActor> = {
  readonly [Name in keyof D['calls']]: (...args: ArgumentsOf<D['calls'][Name]>) => void;
};

export type Handler = (self: unknown, ...args: unknown[]) => unknown;
type HandlerTable = Readonly<Record<string, Handler>>;

/** A definition as the runtime sees it. */
export interface ActorType extends ActorDefinition<HandlerTable, HandlerTable> {
  readonly state: () => unknown;
  readonly alarms: HandlerTable;
  readonly migrate: ((state: unknown, version: number) => unknown) | undefined;
  readonly timeoutMs: number | undefined;
  readonly alarmsConcurrentMax: number | undefined;
  readonly isUnknown?: true;
}

const SPEC = {
  state: true,
  calls: true,
  reads: true,
  alarms: true,
  timeoutMs: true,
  alarmsConcurrentMax: true,
  version: true,
  migrate: true,
} as const;

/**
 * Defines a type of durable actor. Pass it to `startActors` in every process.
 *
 * @param name Up to 64 letters, digits, `_` and `-`. It is part of the stored keys, so do not change it later.
 * @example
 * const counter = defineActor('counter', {
 *   state: () => ({ count: 0 }),
 *   calls: { add: (self, amount: number) => (self.state.count += amount) },
 *   reads: { count: (self) => self.state.count },
 * });
 */
export function defineActor<State, Calls, Reads = unknown, Alarm extends string = never>(
  name: string,
  spec: ActorSpec<State, Calls, Reads, Alarm>,
): ActorDefinition<Calls, Reads> {
  if (typeof name !== 'string' || !NAME.test(name))
    throw invalid(`the name of an actor type must be 1 to 64 letters, digits, _ or -, not ${shown(name)}`);
  checkKnown(`defineActor('${name}')`, spec, SPEC);
  checkFunction(`state of ${name}`, spec?.state);
  const { state, version = 1, migrate, timeoutMs, alarmsConcurrentMax } = spec;
  if (timeoutMs !== undefined) checkAbove(`timeoutMs of ${name}`, timeoutMs, 0);
  if (alarmsConcurrentMax !== undefined && !(Number.isSafeInteger(alarmsConcurrentMax) && alarmsConcurrentMax >= 1))
    throw invalid(`alarmsConcurrentMax of ${name} must be an integer >= 1, not ${shown(alarmsConcurrentMax)}`);
  if (!Number.isSafeInteger(version) || version < 1)
    throw invalid(`version of ${name} must be an integer >= 1, not ${shown(version)}`);
  if (version > 1 || migrate !== undefined) checkFunction(`migrate of ${name}`, migrate);
  const calls = tableOf(`calls of ${name}`, spec.calls);
  const reads = tableOf(`reads of ${name}`, spec.reads ?? {});
  const alarms = tableOf(`alarms of ${name}`, spec.alarms ?? {});
  const both = Object.keys(reads).find((method) => method in calls);
  if (both !== undefined) throw invalid(`${both} of ${name} is in both calls and reads`);
  if ('then' in calls || 'then' in reads)
    throw invalid(`a method of ${name} is named then, which would make its stubs look like promises`);
  const type: ActorType = Object.freeze({
    name,
    version,
    state,
    migrate,
    calls,
    reads,
    alarms,
    timeoutMs,
    alarmsConcurrentMax,
  });
  return type as AnyActor as ActorDefinition<Calls, Reads>;
}

/** The result has no prototype, so that a request cannot name a method such as `toString`. */
function tableOf(what: string, handlers: unknown): HandlerTable {
  if (typeof handlers !== 'object' || handlers === null)
    throw invalid(`${what} must be an object of functions, not ${shown(handlers)}`);
  for (const [name, handler] of Object.entries(handlers)) checkFunction(`${name} in ${what}`, handler);
  return Object.setPrototypeOf({ ...handlers }, null);
}

/** Stands in for a type whose code this process does not have, so that its rows can be deleted. */
export const unknownType = (name: string): ActorType => ({
  ...checkType(name, defineActor(name, { state: () => null, calls: {} })),
  isUnknown: true,
});

export function checkType(what: string, definition: unknown): ActorType {
  const { name, state, alarms } = Object(definition) as Partial<ActorType>;
  if (typeof name === 'string' && typeof state === 'function' && alarms !== undefined) return definition as ActorType;
  throw invalid(`${what} must be a result of defineActor(), not ${shown(definition)}`);
}
