/**
 * The time in which one request has an actor to itself. A handler's effects and the record that it has run, such as a
 * receipt, are applied in one synchronous step, and so belong to the same commit.
 */
import { errorDetailsOf } from '@quorate/engines/internal';
import type { CallChain } from '@quorate/patterns/actors';
import { Instant } from '@quorate/patterns/base';
import type { ActorType } from '../../api/definition.ts';
import { errorOf, type MethodCall, type Origin, type Outcome } from '../../runtime/messages.ts';
import { type Scope, timeoutOf } from '../../runtime/scope.ts';
import type { Activation } from '../activation.ts';
import type { Committer } from '../committer.ts';
import { describeCall, type Handlers, type Run } from '../handlers.ts';
import type { Effects, StubFactory } from '../invocation.ts';
import type { Loader } from '../loader.ts';
import type { LastFailure, SideRow } from '../record.ts';
import { decodeSideRow } from '../rows.ts';

export interface TurnServices {
  readonly scope: Scope;
  readonly handlers: Handlers;
  readonly loader: Loader;
  readonly committer: Committer;
  readonly stubOf: StubFactory;
}

export interface HandlerCall {
  readonly kind: 'calls' | 'alarms';
  readonly call: MethodCall;
  readonly origin: () => Origin;
  readonly attempt?: number;
  /** The deadline of the caller. Without a caller, the handler has the whole timeout of its type. */
  readonly deadline?: Instant | undefined;
  /** What the handler starts from. By default, the actor's record. */
  readonly before?: Effects;
}

export const DAY_MS = 86_400_000;
/** Failed alarms and deliveries are retried without limit, with delays up to this. */
export const RETRY_MAX_MS = 300_000;
/** After this time, a turn starts no further alarm or message, so that calls and hand-overs need not wait for all. */
export const TURN_MS = 1000;
const ERROR_LENGTH_MAX = 200;

export class Turn {
  readonly scope: Scope;
  readonly activation: Activation;
  readonly type: ActorType;
  readonly #services: TurnServices;
  readonly #chain: CallChain;
  #endsAt: number | undefined;
  #abandonHandler: ((reason: unknown) => void) | undefined;

  constructor(services: TurnServices, activation: Activation, type: ActorType, chain: CallChain) {
    this.scope = services.scope;
    this.activation = activation;
    this.#services = services;
    this.type = type;
    this.#chain = chain;
  }

  /** Stops waiting for the handler, because the activation has ended. */
  abandon(): void {
    this.#abandonHandler?.(this.activation.lostError());
  }

  /** Whether to start one more of several handlers. Always true for the first. */
  hasTimeLeft(): boolean {
    const now = this.scope.env.clock.monotonic();
    if (this.#endsAt !== undefined) return now < this.#endsAt && this.activation.phase === 'active';
    this.#endsAt = now + TURN_MS;
    return true;
  }

  run({ kind, call, origin, attempt, deadline: callerDeadline, before }: HandlerCall): Run | Promise<Run> {
    const { scope, handlers, stubOf } = this.#services;
    const [activation, type, chain] = [this.activation, this.type, this.#chain];
    if (activation.phase === 'ended') throw activation.lostError();
    const hasCaller = callerDeadline !== undefined;
    const deadline = callerDeadline ?? Instant.add(scope.env.clock.monotonic(), timeoutOf(scope, type));
    const onWait = (abandon: (reason: unknown) => void): void => {
      this.#abandonHandler = abandon;
    };
    return handlers.run(
      { scope, stubOf, activation, type, chain, deadline, origin, kind, call, attempt, hasCaller, onWait },
      before ?? activation.record,
    );
  }

  changes(effects: Effects | undefined): effects is Effects {
    const { state, alarms, outbox } = this.activation.record;
    return effects !== undefined && (effects.state !== state || effects.alarms !== alarms || effects.outbox !== outbox);
  }

  apply(effects: Effects | undefined): void {
    if (!this.changes(effects)) return;
    const { record } = this.activation;
    record.state = effects.state;
    record.alarms = effects.alarms;
    record.outbox = effects.outbox;
    this.commit();
  }

  /** Schedules a commit of the record. */
  commit(): void {
    this.#services.committer.add(this.activation);
  }

  /** Also makes room for the turn to write side rows. */
  async readSideRow(key: string): Promise<SideRow | undefined> {
    const { activation } = this;
    if (!activation.hasRoomForSideRows) await this.durable();
    const { value } = activation.pendingWrite(key) ?? {
      value: await this.#services.loader.load(activation.shard.shard, key),
    };
    return value === undefined ? undefined : decodeSideRow(this.scope.values, 'decode', value);
  }

  setSideRow(key: string, row: SideRow | undefined, previous: SideRow | undefined): void {
    this.activation.setSideRow(key, row, previous);
    this.commit();
  }

  durable(): Promise<void> {
    return new Promise((resolve, reject) =>
      this.activation.whenDurable((failure) =>
        failure === undefined ? resolve() : reject(this.activation.lostError()),
      ),
    );
  }

  /**
   * Lists a failed alarm or message as a problem once it keeps failing, and then reports it to the option `onFailed`.
   *
   * @param attempt The number of the failed attempt, from 1.
   */
  countFailure(
    id: string,
    call: MethodCall & { sender?: string },
    attempt: number,
    { error }: Run,
    text: string,
  ): void {
    const { key } = this.activation;
    const isNewProblem = this.scope.failing.failed(key, id, attempt - 1, text, call.sender);
    if (isNewProblem) this.scope.hooks.failed(describeCall(key, call, attempt), 'stuck', error);
  }

  /** Warns of a failed alarm or message, and returns what to store for inspection. */
  reportFailure(call: MethodCall, attempt: number, what: string, outcome: Outcome): Required<LastFailure> {
    const error = errorOf(outcome, 'not-applied');
    const message = `${what} has failed, and will be retried: ${error.message}`;
    if (this.activation.phase !== 'ended')
      this.scope.warn(
        'QUORATE_ACTOR_FAILED',
        `${this.type.name}.${call.method}`,
        message,
        error,
        describeCall(this.activation.key, call, attempt),
      );
    return { error: error.message.slice(0, ERROR_LENGTH_MAX), errorDetails: errorDetailsOf(error) };
  }
}
