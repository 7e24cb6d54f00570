/**
 * One run of a handler, and the `self` that it receives. The handler works on its own copy of the state, and its alarms
 * and messages are collected here. Nothing reaches the actor unless the handler returns in time, so a failure needs no
 * rollback, and a timer that outlives the handler cannot change anything.
 */

import type { PointInTime } from '@quorate/engines';
import { EngineError } from '@quorate/engines';
import {
  boundary,
  checkCalls,
  checkDelay,
  checkName,
  checkTimeOrMs,
  clampDuration,
  invalid,
  shown,
} from '@quorate/engines/internal';
import type { CallChain } from '@quorate/patterns/actors';
import type { Instant } from '@quorate/patterns/base';
import { ANY, throws } from '@quorate/patterns/base';
import { type ActorCallOptions, type ActorType, type AlarmOptions, checkType } from '../api/definition.ts';
import { actorKey, digestOf, idOf } from '../runtime/keys.ts';
import type { CallRequest, MethodCall, Origin, TraceContext } from '../runtime/messages.ts';
import type { Scope } from '../runtime/scope.ts';
import { deserialise, serialise, serialiseArguments, sizeInBytes } from '../runtime/values.ts';
import type { Activation } from './activation.ts';
import { type ActorRecord, type Alarm, handlerOf, type OutboxMessage, type StoredState } from './record.ts';

/** Creates the stubs of `self.call`. */
export type StubFactory = (
  type: ActorType,
  id: string,
  options: ActorCallOptions | undefined,
  from: Invocation,
) => unknown;

export interface InvocationOptions {
  readonly scope: Scope;
  readonly stubOf: StubFactory;
  readonly activation: Activation;
  readonly type: ActorType;
  readonly kind: 'calls' | 'reads' | 'alarms';
  /** Its context passes to the alarms that the handler sets, and to the messages that it sends. */
  readonly call: MethodCall;
  /** Returns undefined for a read without an identity, such as that of a subscription. */
  readonly origin: () => Origin | undefined;
  readonly chain: CallChain | undefined;
  readonly deadline: Instant;
}

/** The parts of a record that a handler can change. */
export type Effects = Pick<ActorRecord, 'state' | 'alarms' | 'outbox'>;

const OUTBOX_MAX = 1000;
const ALARMS_MAX = 1000;
const ALARM_ID_LENGTH_MAX = 256;
/** A message is resent after this time unless it has been acknowledged. */
const FIRST_RESEND_MS = 1000;

export class Invocation {
  readonly options: InvocationOptions;
  /** The handler's argument. */
  readonly self: Self;
  /** The span of this run, for the messages that it sends. */
  trace: TraceContext | undefined;
  /** An abandoned handler is still running, but its result will be discarded. */
  #phase: 'running' | 'abandoned' | 'ended' = 'running';
  #controller: AbortController | undefined;
  /** The state to keep if the handler leaves it as `#unchangedJson`. */
  #stored: StoredState | undefined;
  #unchangedJson: string | undefined;
  #alarms: readonly Alarm[];
  #outbox: readonly OutboxMessage[];
  #state: unknown;
  #isStateUsed = false;
  /** How often the handler has called each method of each actor. */
  #occurrences: Map<string, number> | undefined;

  /** Throws if the state cannot be opened. */
  constructor(options: InvocationOptions, { state, alarms, outbox }: Effects) {
    this.options = options;
    this.self = new Self(this);
    this.#alarms = alarms;
    this.#outbox = outbox;
    this.#open(state);
  }

  get isRunning(): boolean {
    return this.#phase === 'running';
  }

  get isAbandoned(): boolean {
    return this.#phase === 'abandoned';
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    return this.#controller.signal;
  }

  get state(): unknown {
    this.#isStateUsed = true;
    return this.#state;
  }

  set state(state: unknown) {
    this.#expectWritable('state');
    this.#isStateUsed = true;
    this.#state = state;
  }

  end(): void {
    this.#phase = 'ended';
  }

  /** Aborts the signal. Call `end` when the handler has settled. */
  abandon(reason: unknown): void {
    this.#phase = 'abandoned';
    this.#controller ??= new AbortController();
    this.#controller.abort(reason);
  }

  /** Throws if the state cannot be stored. Unchanged parts are returned as the same objects. */
  effects(): Effects {
    const json = this.#serialiseState();
    // An initial state that the handler has seen is stored too, because `state()` may return another one next time.
    const isKept = this.#stored === undefined ? !this.#isStateUsed : json === this.#unchangedJson;
    const state = isKept ? this.#stored : { version: this.options.type.version, json };
    return { state, alarms: this.#alarms, outbox: this.#outbox };
  }

  /** Returns the identity of the handler's next call of this method, which is the same in each run of the handler. */
  identify(actor: string, method: string): Pick<CallRequest, 'key' | 'outer'> | undefined {
    const origin = this.options.origin();
    if (origin === undefined) return undefined;
    const target = `${actor}#${method}`;
    this.#occurrences ??= new Map();
    const occurrence = (this.#occurrences.get(target) ?? 0) + 1;
    this.#occurrences.set(target, occurrence);
    const { id, attempt, until } = origin;
    return { key: `inner/${digestOf(id, method, String(occurrence))}`, outer: { attempt, until } };
  }

  setAlarm(handler: string, options: AlarmOptions): void {
    const { scope, activation, type, call } = this.options;
    const { context } = call;
    const { valueBytesMax } = scope.settings;
    this.#expectWritable('alarm()');
    if (type.alarms[handler] === undefined)
      throw invalid(`${type.name} has no handler for the alarm ${shown(handler)}`);
    const dueAt = dueTimeOf(options, scope.now());
    const { id, argument } = options;
    const others = this.#alarmsWithout(handler, id);
    const values = id !== undefined ? [argument, id] : argument !== undefined ? [argument] : undefined;
    const args = values && serialiseArguments(values, valueBytesMax, `the argument of the alarm ${handler}`);
    if (others.length >= ALARMS_MAX || ((args ?? context) !== undefined && !fits(others, args ?? '', valueBytesMax))) {
      const message = `${activation.key} has ${others.length} alarms, and no room for another: the limits are ${ALARMS_MAX} alarms, and valueBytesMax for their ids, arguments and contexts`;
      throw new EngineError('refused', message, { reason: 'too-large' });
    }
    const name = id === undefined ? handler : `${handler}#${id}`;
    const position = activation.shard.nextPosition();
    this.#alarms = others.concat({ name, id, args, context, position, dueAt, failures: 0 });
  }

  cancelAlarm(handler: string, id: string | undefined): void {
    this.#expectWritable('cancelAlarm()');
    const others = this.#alarmsWithout(handler, id);
    if (others.length < this.#alarms.length) this.#alarms = others;
  }

  send(to: string, method: string, values: readonly unknown[]): void {
    const { scope, activation, call } = this.options;
    const { context } = call;
    const { valueBytesMax } = scope.settings;
    this.#expectWritable('send()');
    const args = serialiseArguments(values, valueBytesMax, `the arguments of ${method}()`);
    if (this.#outbox.length >= OUTBOX_MAX || !fits(this.#outbox, args, valueBytesMax)) {
      const message = `${activation.key} has ${this.#outbox.length} undelivered messages, and no room for another`;
      throw new EngineError('unavailable', message, { reason: 'overloaded', outcome: 'not-applied' });
    }
    const [position, dueAt] = [activation.shard.nextPosition(), scope.now() + FIRST_RESEND_MS];
    this.#outbox = this.#outbox.concat({
      to,
      method,
      args,
      position,
      context,
      trace: this.trace,
      dueAt,
      attempts: 0,
      isReady: true,
    });
  }

  remove(): void {
    this.#expectWritable('remove()');
    if (this.#alarms.length > 0) this.#alarms = [];
    this.#open(undefined);
  }

  #alarmsWithout(handler: string, id: string | undefined): readonly Alarm[] {
    if (id === '' || (id?.length ?? 0) > ALARM_ID_LENGTH_MAX)
      throw invalid(`the id of an alarm must have 1 to ${ALARM_ID_LENGTH_MAX} characters`);
    if (id !== undefined) checkName(id, 'the id of an alarm');
    return this.#alarms.filter((alarm) => alarm.id !== id || handlerOf(alarm) !== handler);
  }

  #open(stored: StoredState | undefined): void {
    const { type, activation } = this.options;
    this.#stored = stored;
    this.#isStateUsed = false;
    if (stored === undefined) {
      // The copy protects an initial state that shares objects with those of other actors.
      this.#state = type.state();
      this.#state = deserialise(this.#serialiseState());
    } else if (stored.version <= type.version) {
      const isCurrent = stored.version === type.version;
      this.#unchangedJson = isCurrent ? stored.json : undefined;
      this.#state = isCurrent ? deserialise(stored.json) : type.migrate!(deserialise(stored.json), stored.version);
    } else {
      const message = `the state of ${activation.key} has version ${stored.version}, but this process has version ${type.version}: deploy the newer code`;
      throw new EngineError('unsupported', message, { reason: 'newer-state' });
    }
  }

  #serialiseState(): string {
    const { scope, activation } = this.options;
    if (this.#state === undefined) throw invalid(`the state of ${activation.key} is undefined: use null`);
    return serialise(this.#state, scope.settings.valueBytesMax, `the state of ${activation.key}`);
  }

  #expectWritable(member: string): void {
    if (this.options.kind === 'reads') throw invalid(`a handler in reads cannot change the actor with self.${member}`);
    if (!this.isRunning)
      throw invalid(`self.${member} was used after its handler had ended: await the work, or set an alarm`);
  }
}

/** Whether `args` and the arguments in `list` have at most `bytesMax` together. The stored size is an upper bound. */
/** The context of the new item is not counted, so that the first one may have arguments of the full size. */
function fits(list: readonly Pick<Alarm, 'args' | 'context'>[], args: string, bytesMax: number): boolean {
  const total = (sizeOf: (json: string) => number): number =>
    list.reduce((sum, each) => sum + sizeOf(each.args ?? '') + sizeOf(each.context ?? ''), sizeOf(args));
  return total(({ length }) => length) <= bytesMax || total(sizeInBytes) <= bytesMax;
}

const ALARM = { delayMs: true, runAt: true, id: true, argument: true } as const;

function dueTimeOf(time: AlarmOptions, now: number): number {
  const given = time as {
    readonly delayMs?: number;
    readonly runAt?: PointInTime | number;
    id?: string;
    argument?: unknown;
  };
  const { delayMs, runAt } = given ?? {};
  if ((delayMs === undefined) === (runAt === undefined)) throw invalid('alarm: set either delayMs or runAt');
  const waitMs =
    runAt === undefined ? checkDelay('delayMs', delayMs!) : Math.max(0, checkTimeOrMs('runAt', runAt)) - now;
  return now + Math.ceil(clampDuration(waitMs));
}

/** The implementation of `ActorSelf`. It hides the rest of the invocation from the application. */
class Self {
  static {
    checkCalls(
      Self,
      boundary<Self>('self', {
        alarm: throws(ANY, ALARM),
        cancelAlarm: throws(ANY, ANY),
        remove: throws(),
        call: throws(ANY, ANY, { key: true, timeoutMs: true, signal: true }),
        send: throws(ANY, ANY),
      }),
    );
  }

  readonly #invocation: Invocation;

  constructor(invocation: Invocation) {
    this.#invocation = invocation;
  }

  get id(): string {
    return idOf(this.#invocation.options.activation.key);
  }

  get callId(): string | undefined {
    const { kind, origin } = this.#invocation.options;
    return kind === 'reads' ? undefined : origin()?.id;
  }

  get signal(): AbortSignal {
    return this.#invocation.signal;
  }

  get state(): unknown {
    return this.#invocation.state;
  }

  set state(state: unknown) {
    this.#invocation.state = state;
  }

  alarm(name: string, options: AlarmOptions): void {
    this.#invocation.setAlarm(name, options);
  }

  cancelAlarm(name: string, id?: string): void {
    this.#invocation.cancelAlarm(name, id);
  }

  remove(): void {
    this.#invocation.remove();
  }

  call(actor: unknown, id: string, options?: ActorCallOptions): unknown {
    return this.#invocation.options.stubOf(checkType('the actor of call()', actor), id, options, this.#invocation);
  }

  send(actor: unknown, id: string): unknown {
    const { name, calls } = checkType('the actor of send()', actor);
    const to = actorKey(name, id);
    const methodOf = (method: string) => [method, (...args: unknown[]) => this.#invocation.send(to, method, args)];
    return Object.fromEntries(Object.keys(calls).map(methodOf));
  }
}
