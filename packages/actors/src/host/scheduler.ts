/** Runs the requests of active actors, one at a time per actor, and holds each response back until it is durable. */

import { EngineError } from '@quorate/engines';
import { isTransient } from '@quorate/engines/internal';
import { KernelDriver } from '@quorate/env/async';
import {
  type CallChain,
  type Rejection,
  type TurnEffect,
  type TurnInput,
  TurnScheduler,
} from '@quorate/patterns/actors';
import { Instant, reasonOf } from '@quorate/patterns/base';
import type { ActorType } from '../api/definition.ts';
import {
  isSuccess,
  type Origin,
  type ReadRequest,
  type Request,
  type Respond,
  type Response,
  refused,
  retryLater,
  UNCHANGED,
} from '../runtime/messages.ts';
import { timeoutOf } from '../runtime/scope.ts';
import type { Activation } from './activation.ts';
import type { Run } from './handlers.ts';
import { NONE } from './record.ts';
import { handleCall } from './turns/calls.ts';
import { execute } from './turns/commands.ts';
import { acknowledge, deliver } from './turns/messages.ts';
import { keptUntil } from './turns/receipts.ts';
import { Turn, type TurnServices } from './turns/turn.ts';
import { wakeActor, wakeSideRow } from './turns/wake.ts';

export interface Job<R extends Request = Request> {
  readonly activation: Activation;
  readonly type: ActorType;
  readonly request: R;
  readonly deadline: Instant | undefined;
  readonly respond: Respond;
}

type TurnJob = Job<Exclude<Request, ReadRequest>>;

/** `Activation.inFlight` is the effective bound, because it also counts the requests that wait for a commit. */
const MAILBOX = { mailbox: { messagesMax: Number.MAX_SAFE_INTEGER } };

const keyIn = (name: string): string => name.slice(0, name.lastIndexOf('#'));

export class Scheduler {
  readonly #services: TurnServices;
  readonly #turns: KernelDriver<TurnInput<TurnJob>, TurnEffect<TurnJob>>;
  readonly #stopping = new Map<string, () => void>();

  /** @param name Identifies this process in call chains. */
  constructor(services: TurnServices, name: string) {
    const kernel = new TurnScheduler<TurnJob>({ name, actorsMax: Number.MAX_SAFE_INTEGER });
    this.#services = services;
    this.#turns = new KernelDriver(services.scope.env, kernel, (effect) => this.#execute(effect));
  }

  spawn(activation: Activation): void {
    this.#turns.feed({ kind: 'spawn', actor: activation.name, options: MAILBOX });
  }

  submit(job: Job): void {
    const { activation, request, deadline } = job;
    if (request.kind === 'read') return this.#read(job as Job<ReadRequest>);
    const chain = request.kind === 'call' ? request.chain : undefined;
    this.#turns.feed({ kind: 'tell', actor: activation.name, message: job as TurnJob, chain, deadline });
  }

  /** Rejects the actor's queued requests once its running turn has ended, and then calls `stopped`. */
  retire(activation: Activation, stopped?: () => void): void {
    if (stopped !== undefined) this.#stopping.set(activation.name, stopped);
    this.#turns.feed({ kind: 'stop', actor: activation.name });
  }

  stop(): void {
    this.#turns.stop();
  }

  #execute(effect: TurnEffect<TurnJob>): void {
    if (effect.kind === 'turn') this.#runTurn(effect.turn, effect.message, effect.chain);
    else if (effect.kind === 'rejected') effect.message.respond(responseTo(effect.message, effect.rejection));
    else if (effect.kind === 'stopped') {
      const stopped = this.#stopping.get(effect.actor);
      this.#stopping.delete(effect.actor);
      stopped?.();
    }
  }

  #runTurn(number: number, { activation, type, request, deadline, respond }: TurnJob, chain: CallChain): void {
    const finish = (response: Response): void => {
      activation.waitingTurn = undefined;
      activation.whenDurable((failure) => respond(failure ?? response));
      this.#turns.feed({ kind: 'finished', turn: number });
    };
    if (activation.phase === 'ended') return finish(retryLater('it has moved'));
    const turn = new Turn(this.#services, activation, type, chain);
    const response = handle(turn, request, deadline);
    if (!(response instanceof Promise)) return finish(response);
    activation.waitingTurn = turn;
    response.then(finish, (error: unknown) =>
      finish(isTransient(error) ? retryLater(reasonOf(error)) : refused(error)),
    );
    this.#turns.feed({ kind: 'waits', turn: number });
  }

  #read({ activation, type, request: call, deadline: given, respond }: Job<ReadRequest>): void {
    const { scope, handlers, stubOf } = this.#services;
    const version = call.poll && activation.version;
    if (version !== undefined && version === call.poll?.version)
      return respond({ kind: 'done', outcome: UNCHANGED, version });
    const { clock } = scope.env;
    const deadline = given ?? Instant.add(clock.monotonic(), timeoutOf(scope, type));
    const origin = (): Origin | undefined => {
      const expiresAt = scope.now() + Math.ceil(deadline - clock.monotonic());
      return call.origin === undefined ? undefined : { id: call.origin, attempt: '', until: keptUntil({ expiresAt }) };
    };
    const run = handlers.run(
      { scope, stubOf, activation, type, kind: 'reads', call, origin, chain: undefined, hasCaller: true, deadline },
      { state: activation.committedState, alarms: NONE, outbox: NONE },
    );
    // The calls of a handler fail once its actor has moved.
    const finish = ({ outcome }: Run): void =>
      respond(
        activation.phase === 'ended' && !isSuccess(outcome)
          ? retryLater('it has moved')
          : { kind: 'done', outcome, version },
      );
    if (run instanceof Promise) void run.then(finish);
    else finish(run);
  }
}

/** Returns a promise only if the turn has to wait. It rejects if a side row cannot be read. */
function handle(turn: Turn, request: TurnJob['request'], deadline: Instant | undefined): Response | Promise<Response> {
  switch (request.kind) {
    case 'call':
      return handleCall(turn, request, deadline!);
    case 'deliver':
      return deliver(turn, request);
    case 'wake':
      return request.row === request.actor ? wakeActor(turn) : wakeSideRow(turn, request.row);
    case 'ack':
      return acknowledge(turn, request.to, request.position);
    case 'command':
      return execute(turn, request);
  }
}

function responseTo({ activation: { key } }: TurnJob, rejection: Rejection): Response {
  switch (rejection.why) {
    case 'deadlock': {
      const message = `a call cycle would deadlock: ${rejection.circle.map(keyIn).join(' waits for ')}: use self.send() for one of these calls`;
      return refused(new EngineError('refused', message, { reason: 'call-cycle' }));
    }
    case 'too-deep':
      return refused(new EngineError('refused', `the chain of calls to ${key} is too long`, { reason: 'call-cycle' }));
    case 'expired':
      return retryLater('it waited too long behind other calls');
    default:
      return retryLater('it is moving');
  }
}
