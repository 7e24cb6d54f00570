/**
 * Handles one request while it has the actor to itself. A handler's effects and the record that it has run, such as a
 * receipt, are applied in one synchronous step, and so belong to the same commit.
 */
import { EngineError } from '@quorate/engines';
import { backoffSeconds, fingerprintOf } from '@quorate/engines/internal';
import type { CallChain } from '@quorate/patterns/actors';
import { Instant } from '@quorate/patterns/base';
import type { ActorType } from '../api/definition.ts';
import { sideKey } from '../runtime/keys.ts';
import {
  type CallRequest,
  type DeliverRequest,
  done,
  errorOf,
  type MethodCall,
  type Outcome,
  type ReadRequest,
  type Request,
  type Response,
  refused,
  type SentMessage,
  success,
} from '../runtime/messages.ts';
import type { Scope } from '../runtime/scope.ts';
import type { Activation } from './activation.ts';
import type { Committer } from './committer.ts';
import type { Handlers, Run } from './handlers.ts';
import type { Effects, StubFactory } from './invocation.ts';
import type { Loader } from './loader.ts';
import { findOutcome, fitsInline, IN_SIDE_ROW, isObsolete, keptUntil, withOutcome } from './receipts.ts';
import { type Alarm, type DeferredMessage, dueTimeOf, firstMessages, type SideRow } from './record.ts';

export interface TurnServices {
  readonly scope: Scope;
  readonly handlers: Handlers;
  readonly loader: Loader;
  readonly committer: Committer;
  readonly stubOf: StubFactory;
}

const DAY_MS = 86_400_000;
const KEY_RETENTION_MS = DAY_MS;
/** How long a receiver remembers a sender's last message. An acknowledged message is never resent. */
const SENDER_RETENTION_MS = 30 * DAY_MS;
/** Failed alarms and deliveries are retried without limit, with delays up to this. */
const RETRY_MAX_MS = 300_000;

const OK = done(success(''));

export class Turn {
  readonly #services: TurnServices;
  readonly #activation: Activation;
  readonly #type: ActorType;
  readonly #chain: CallChain;
  readonly #deadline: Instant | undefined;
  #abandonHandler: ((reason: unknown) => void) | undefined;

  constructor(
    services: TurnServices,
    activation: Activation,
    type: ActorType,
    chain: CallChain,
    deadline: Instant | undefined,
  ) {
    this.#services = services;
    this.#activation = activation;
    this.#type = type;
    this.#chain = chain;
    this.#deadline = deadline;
  }

  /** Returns a promise only if the turn has to wait. It rejects if a side row cannot be read. */
  handle(request: Exclude<Request, ReadRequest>): Response | Promise<Response> {
    switch (request.kind) {
      case 'call':
        return this.#call(request);
      case 'deliver':
        return this.#deliver(request);
      case 'wake':
        return request.row === request.actor ? this.#wake() : this.#wakeSideRow(request.row);
      case 'ack':
        return this.#acknowledge(request.to, request.position);
    }
  }

  /** Stops waiting for the handler, because the activation has ended. */
  abandon(): void {
    this.#abandonHandler?.(this.#activation.lostError());
  }

  #call(request: CallRequest): Response | Promise<Response> {
    const { record, key, hasRoomForSideRows } = this.#activation;
    const { id } = request;
    if (isObsolete(record.receipts, id, this.#services.scope.now()))
      return refused(new EngineError('timed-out', `a call to ${key} arrived after its deadline: check the clocks`));
    const outcome = findOutcome(record.receipts, id);
    if (outcome === IN_SIDE_ROW) return this.#readSideRow(this.#resultKey(request)).then((row) => done(row!.value));
    if (outcome !== undefined) return done(outcome);
    if (request.key !== undefined) return this.#callWithKey(request, request.key);
    if (!hasRoomForSideRows) return this.#durable().then(() => this.#call(request));
    const run = this.#run('calls', request, () => `${id.caller}-${id.sequence}`, true);
    return run instanceof Promise
      ? run.then((ended) => this.#finishCall(request, ended))
      : this.#finishCall(request, run);
  }

  /**
   * A call without effects needs no write, unless it is a retry. An earlier attempt might then still arrive, run on
   * another state and contradict this response.
   */
  #finishCall(request: CallRequest, { outcome, effects }: Run): Response {
    const activation = this.#activation;
    const { record } = activation;
    if (this.#apply(effects) || request.id.isRetry) {
      const isInline = fitsInline(record.receipts, outcome);
      if (!isInline)
        this.#setSideRow(this.#resultKey(request), { until: keptUntil(request.id), value: outcome }, undefined);
      record.receipts = withOutcome(record.receipts, request.id, isInline ? outcome : IN_SIDE_ROW);
      this.#services.committer.add(activation);
    }
    return done(outcome);
  }

  async #callWithKey(request: CallRequest, key: string): Promise<Response> {
    const digest = digestOf(request.actor, key);
    const rowKey = sideKey(request.actor, `k${digest}`);
    const fingerprint = digestOf(request.method, request.args);
    const stored = await this.#readSideRow(rowKey);
    if (stored?.fingerprint === fingerprint) return done(stored.value);
    if (stored !== undefined)
      return refused(new EngineError('mismatch', `the key ${key} was used for another call to ${request.actor}`));
    const run = await this.#run('calls', request, () => digest, true);
    if (run.effects === undefined) return this.#finishCall(request, run);
    this.#apply(run.effects);
    const until = this.#services.scope.now() + KEY_RETENTION_MS;
    this.#setSideRow(rowKey, { until, value: run.outcome, fingerprint }, undefined);
    return done(run.outcome);
  }

  /**
   * Stops at a message whose handler fails. The sender resends that one and those behind it. After repeated failures,
   * the message is deferred in the same commit that acknowledges it, so that it no longer blocks the sender.
   */
  async #deliver({ actor, sender, messages }: DeliverRequest): Promise<Response> {
    const { now, settings } = this.#services.scope;
    const rowKey = sideKey(actor, `s${digestOf(sender)}`);
    let last = await this.#readSideRow(rowKey);
    for (const message of messages) {
      const handled = last?.value ?? '';
      if (message.position <= handled) continue;
      const effects = await this.#receive(sender, message);
      const hasSucceeded = effects !== undefined;
      this.#apply(effects);
      const failures = hasSucceeded ? 0 : (last?.failures ?? 0) + 1;
      const isDeferred = failures >= settings.deferAfterFailures;
      if (isDeferred) this.#defer({ ...message, sender }, undefined);
      const value = hasSucceeded || isDeferred ? message.position : handled;
      const row = { until: now() + SENDER_RETENTION_MS, value, failures };
      this.#setSideRow(rowKey, row, last);
      last = row;
      if (!hasSucceeded) break;
    }
    return done(success(JSON.stringify(last?.value ?? '')));
  }

  /** Runs the handler of a message, and returns its effects unless it has failed. */
  async #receive(sender: string, message: SentMessage): Promise<Effects | undefined> {
    const { method, position } = message;
    const { outcome, effects } = await this.#run('calls', message, () => digestOf(sender, position), false);
    if (effects === undefined)
      this.#warn(method, `the message ${method}() from ${sender} to ${this.#activation.key}`, outcome);
    return effects;
  }

  /** Schedules the next attempt of a message in a row of its own. */
  #defer(deferred: DeferredMessage, previous: SideRow | undefined): void {
    const { env, now } = this.#services.scope;
    const rowKey = sideKey(this.#activation.key, `m${digestOf(deferred.sender, deferred.position)}`);
    const failures = (previous?.failures ?? 0) + 1;
    const until = now() + backoffSeconds(env, failures, RETRY_MAX_MS);
    this.#setSideRow(rowKey, { until, value: '', failures, deferred }, previous);
  }

  #acknowledge(receiver: string, position: string): Response {
    const { record } = this.#activation;
    record.outbox = record.outbox.filter((message) => message.to !== receiver || message.position > position);
    this.#services.committer.add(this.#activation);
    return OK;
  }

  async #wake(): Promise<Response> {
    const { scope, committer } = this.#services;
    const { record } = this.#activation;
    const now = scope.now();
    if ((dueTimeOf(record) ?? Number.POSITIVE_INFINITY) > now) return OK;
    for (const message of firstMessages(record.outbox)) {
      if (message.dueAt > now) continue;
      message.attempts += 1;
      message.dueAt = now + backoffSeconds(scope.env, message.attempts, RETRY_MAX_MS);
      message.isReady = true;
    }
    // The commit also drops expired receipts, and with them a row that has nothing else.
    committer.add(this.#activation);
    for (const alarm of record.alarms.filter(({ dueAt }) => dueAt <= now).sort((a, b) => a.dueAt - b.dueAt))
      if (record.alarms.includes(alarm)) await this.#fire(alarm);
    return OK;
  }

  /** The handler starts without the alarm, so that it can set it again. */
  async #fire(alarm: Alarm): Promise<void> {
    const { scope } = this.#services;
    const { record, key } = this.#activation;
    const others = record.alarms.filter((other) => other !== alarm);
    const call = { method: alarm.name, args: '[]' };
    const before = { state: record.state, outbox: record.outbox, alarms: others };
    const { outcome, effects } = await this.#run('alarms', call, () => digestOf(key, alarm.position), false, before);
    if (effects !== undefined) return void this.#apply(effects);
    const failures = alarm.failures + 1;
    const dueAt = scope.now() + backoffSeconds(scope.env, failures, RETRY_MAX_MS);
    this.#apply({ ...before, alarms: [...others, { ...alarm, dueAt, failures }] });
    this.#warn(alarm.name, `the alarm ${alarm.name} of ${key}`, outcome);
  }

  async #wakeSideRow(rowKey: string): Promise<Response> {
    const row = await this.#readSideRow(rowKey);
    if (row === undefined || row.until > this.#services.scope.now()) return OK;
    const { deferred } = row;
    const effects = deferred && (await this.#receive(deferred.sender, deferred));
    this.#apply(effects);
    if (deferred !== undefined && effects === undefined) this.#defer(deferred, row);
    else this.#setSideRow(rowKey, undefined, row);
    return OK;
  }

  #run(
    kind: 'calls' | 'alarms',
    call: MethodCall,
    callId: () => string,
    hasCaller: boolean,
    before: Effects = this.#activation.record,
  ): Run | Promise<Run> {
    const { scope, handlers, stubOf } = this.#services;
    const [activation, type, chain] = [this.#activation, this.#type, this.#chain];
    if (activation.phase === 'ended') throw this.#activation.lostError();
    const deadline = this.#deadline ?? Instant.add(scope.env.clock.monotonic(), scope.settings.timeoutMs);
    const onWait = (abandon: (reason: unknown) => void): void => {
      this.#abandonHandler = abandon;
    };
    return handlers.run(
      { scope, stubOf, activation, type, chain, deadline, callId, kind, call, hasCaller, onWait },
      before,
    );
  }

  /** Returns whether anything has changed. */
  #apply(effects: Effects | undefined): boolean {
    const { record } = this.#activation;
    if (effects === undefined) return false;
    if (effects.state === record.state && effects.alarms === record.alarms && effects.outbox === record.outbox)
      return false;
    record.state = effects.state;
    record.alarms = effects.alarms;
    record.outbox = effects.outbox;
    this.#services.committer.add(this.#activation);
    return true;
  }

  /** Also makes room for the turn to write side rows. */
  async #readSideRow(key: string): Promise<SideRow | undefined> {
    const activation = this.#activation;
    if (!activation.hasRoomForSideRows) await this.#durable();
    const { value } = activation.pendingWrite(key) ?? {
      value: await this.#services.loader.load(activation.shard.shard, key),
    };
    return value === undefined ? undefined : JSON.parse(value);
  }

  #setSideRow(key: string, row: SideRow | undefined, previous: SideRow | undefined): void {
    this.#activation.setSideRow(key, row, previous);
    this.#services.committer.add(this.#activation);
  }

  #durable(): Promise<void> {
    return new Promise((resolve, reject) =>
      this.#activation.whenDurable((failure) =>
        failure === undefined ? resolve() : reject(this.#activation.lostError()),
      ),
    );
  }

  #resultKey({ actor, id }: CallRequest): string {
    return sideKey(actor, `r${id.caller}-${id.sequence}`);
  }

  #warn(method: string, what: string, outcome: Outcome): void {
    if (this.#activation.phase === 'ended') return;
    const message = `${what} has failed, and will be retried: ${errorOf(outcome, 'not-applied').message}`;
    this.#services.scope.warn('QUORATE_ACTOR_FAILED', `${this.#type.name}.${method}`, message);
  }
}

/** 128 bits of a SHA-256 digest. */
const digestOf = (...parts: string[]): string => fingerprintOf([JSON.stringify(parts)]).slice(0, 32);
