/**
 * One run of a handler, and the `self` that it receives. The handler works on its own copy of the state, and its alarms
 * and messages are collected here. Nothing reaches the actor unless the handler returns in time, so a failure needs no
 * rollback, and a timer that outlives the handler cannot change anything.
 */
import { EngineError } from '@quorate/engines';
import { checkFrom, clampDuration, currentOptions, invalid, shown } from '@quorate/engines/internal';
import type { CallChain } from '@quorate/patterns/actors';
import type { Instant } from '@quorate/patterns/base';
import { type ActorCallOptions, type ActorType, type AlarmTime, checkType } from '../api/definition.ts';
import { actorKey, idOf } from '../runtime/keys.ts';
import type { TraceContext } from '../runtime/messages.ts';
import type { Scope } from '../runtime/scope.ts';
import { deserialise, serialise, serialiseArguments } from '../runtime/values.ts';
import type { Activation } from './activation.ts';
import type { ActorRecord, Alarm, OutboxMessage, StoredState } from './record.ts';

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
  /** Undefined for a read. */
  readonly callId: (() => string) | undefined;
  readonly chain: CallChain | undefined;
  readonly deadline: Instant;
}

/** The parts of a record that a handler can change. */
export type Effects = Pick<ActorRecord, 'state' | 'alarms' | 'outbox'>;

const OUTBOX_MAX = 1000;
/** A message is resent after this time unless it has been acknowledged. */
const FIRST_RESEND_MS = 1000;

export class Invocation {
  readonly options: InvocationOptions;
  /** The handler's argument. */
  readonly self: Self;
  /** The span of this run, for the messages that it sends. */
  trace: TraceContext | undefined;
  #phase: 'running' | 'ended' = 'running';
  #controller: AbortController | undefined;
  /** The state to keep if the handler leaves it as `#unchangedJson`. */
  #stored: StoredState | undefined;
  #unchangedJson: string | undefined;
  #alarms: readonly Alarm[];
  #outbox: readonly OutboxMessage[];
  #state: unknown;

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

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    return this.#controller.signal;
  }

  get state(): unknown {
    return this.#state;
  }

  set state(state: unknown) {
    this.#expectWritable('state');
    this.#state = state;
  }

  /** @param reason Aborts the signal, if the handler is still running. */
  end(reason?: unknown): void {
    this.#phase = 'ended';
    if (reason === undefined) return;
    this.#controller ??= new AbortController();
    this.#controller.abort(reason);
  }

  /** Throws if the state cannot be stored. Unchanged parts are returned as the same objects. */
  effects(): Effects {
    const json = this.#serialiseState();
    const state = json === this.#unchangedJson ? this.#stored : { version: this.options.type.version, json };
    return { state, alarms: this.#alarms, outbox: this.#outbox };
  }

  setAlarm(name: string, time: AlarmTime): void {
    const { scope, activation, type } = this.options;
    this.#expectWritable('alarm()');
    if (type.alarms[name] === undefined) throw invalid(`${type.name} has no handler for the alarm ${shown(name)}`);
    const alarm = { name, position: activation.shard.nextPosition(), dueAt: dueTimeOf(time, scope.now()), failures: 0 };
    this.#alarms = this.#alarms.filter((other) => other.name !== name).concat(alarm);
  }

  cancelAlarm(name: string): void {
    this.#expectWritable('cancelAlarm()');
    if (this.#alarms.some((alarm) => alarm.name === name))
      this.#alarms = this.#alarms.filter((alarm) => alarm.name !== name);
  }

  send(to: string, method: string, values: readonly unknown[]): void {
    const { scope, activation } = this.options;
    const { valueBytesMax } = scope.settings;
    this.#expectWritable('send()');
    const args = serialiseArguments(values, valueBytesMax, () => `the arguments of ${method}()`);
    const sizeBytes = this.#outbox.reduce((sum, message) => sum + message.args.length, args.length);
    if (this.#outbox.length >= OUTBOX_MAX || sizeBytes > valueBytesMax) {
      const message = `${activation.key} has ${this.#outbox.length} undelivered messages, and no room for another`;
      throw new EngineError('unavailable', message, { reason: 'overloaded', outcome: 'not-applied' });
    }
    const [position, dueAt] = [activation.shard.nextPosition(), scope.now() + FIRST_RESEND_MS];
    this.#outbox = this.#outbox.concat({
      to,
      method,
      args,
      position,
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

  #open(stored: StoredState | undefined): void {
    const { type, activation } = this.options;
    this.#stored = stored;
    if (stored === undefined) {
      // The copy protects an initial state that shares objects with those of other actors.
      this.#state = type.state();
      this.#unchangedJson = this.#serialiseState();
      this.#state = deserialise(this.#unchangedJson);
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
    return serialise(this.#state, scope.settings.valueBytesMax, () => `the state of ${activation.key}`);
  }

  #expectWritable(member: string): void {
    if (this.options.callId === undefined)
      throw invalid(`a handler in reads cannot change the actor with self.${member}`);
    if (!this.isRunning)
      throw invalid(`self.${member} was used after its handler had ended: await the work, or set an alarm`);
  }
}

function dueTimeOf(time: AlarmTime, now: number): number {
  const given = time as { readonly delayMs?: number; readonly runAt?: Date | number };
  const { delayMs, runAt } = currentOptions('alarm', given, { delayMs: true, runAt: true });
  if ((delayMs === undefined) === (runAt === undefined)) throw invalid('alarm: set either delayMs or runAt');
  const waitMs =
    runAt === undefined
      ? checkFrom('delayMs', delayMs!, 0)
      : checkFrom('runAt', runAt instanceof Date ? runAt.getTime() : runAt, 0) - now;
  return now + Math.ceil(clampDuration(waitMs));
}

/** The implementation of `ActorSelf`. It hides the rest of the invocation from the application. */
class Self {
  readonly #invocation: Invocation;

  constructor(invocation: Invocation) {
    this.#invocation = invocation;
  }

  get id(): string {
    return idOf(this.#invocation.options.activation.key);
  }

  get callId(): string | undefined {
    return this.#invocation.options.callId?.();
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

  alarm(name: string, time: AlarmTime): void {
    this.#invocation.setAlarm(name, time);
  }

  cancelAlarm(name: string): void {
    this.#invocation.cancelAlarm(name);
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
