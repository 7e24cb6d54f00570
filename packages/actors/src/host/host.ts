/**
 * Hosts the actors of this process's shards. The `ActorHost` kernel decides when an actor is activated and deactivated,
 * and whether the lease allows serving at all. This class executes its effects.
 */

import { type ActorWrite, EngineError } from '@quorate/engines';
import { isTransient } from '@quorate/engines/internal';
import { KernelDriver, nextMicrotask } from '@quorate/env/async';
import {
  ActorHost,
  type DeactivationReason,
  type HostEffect,
  type HostInput,
  type HostRejection,
} from '@quorate/patterns/actors';
import { type Instant, reasonOf } from '@quorate/patterns/base';
import type { MemoryAccount } from '@quorate/patterns/resilience';
import { type ActorType, unknownType } from '../api/definition.ts';
import type { Load } from '../directory/process-lease.ts';
import { actorOfRow, typeOf } from '../runtime/keys.ts';
import {
  type DeliverRequest,
  type Request,
  type Respond,
  type Response,
  refused,
  retryLater,
} from '../runtime/messages.ts';
import type { Scope } from '../runtime/scope.ts';
import { Activation } from './activation.ts';
import { CallCounts } from './call-counts.ts';
import { Committer } from './committer.ts';
import { Courier } from './courier.ts';
import type { Handlers } from './handlers.ts';
import type { StubFactory } from './invocation.ts';
import { Loader } from './loader.ts';
import { NONE } from './record.ts';
import { Scheduler } from './scheduler.ts';
import { type OwnedShard, Shards } from './shards.ts';
import { Subscribers } from './subscribers.ts';
import { Waker } from './waker.ts';

export interface HostOwner {
  /** Identifies this process in call chains. */
  readonly name: string;
  readonly types: ReadonlyMap<string, ActorType>;
  readonly handlers: Handlers;
  readonly stubOf: StubFactory;
  /** Renew the lease, and call `renewed` or `leaseEnded`. */
  renew(id: number): void;
  shardReleased(): void;
  deliver(request: DeliverRequest): Promise<unknown>;
}

interface Message {
  readonly request: Request;
  readonly type: ActorType;
  readonly respond: Respond;
}

const WHY: Readonly<Record<HostRejection, string>> = {
  'not-owner': 'no process serves its shard',
  moving: 'its shard is moving',
  'no-lease': 'its owner cannot renew its lease',
  full: 'too many calls are waiting for their actors to be loaded',
  'not-activated': 'it cannot be loaded',
  expired: 'it was not loaded in time',
};

/** What an actor occupies beyond its row. */
const ACTIVATION_BYTES = 1500;

const LOST = retryLater('its owner has lost its shard', true);

export class Host {
  readonly shards: Shards;
  readonly #scope: Scope;
  readonly #owner: HostOwner;
  readonly #kernel: KernelDriver<HostInput<Message>, HostEffect<Message>>;
  readonly #loader: Loader;
  readonly #scheduler: Scheduler;
  readonly #waker: Waker;
  readonly #courier: Courier;
  readonly #subscribers: Subscribers;
  readonly #counts: CallCounts;
  readonly #activations = new Map<string, Activation>();
  /** The size of the rows of active actors. */
  #sizeBytes = 0;
  /** Their part of the process's budget. Undefined if the application has set a limit of its own. */
  readonly #account: MemoryAccount | undefined;
  /** The size to which the budget has asked them to shrink, until they have. */
  #shareBytes = Number.POSITIVE_INFINITY;
  /** The response to requests for an actor whose load has just failed. */
  #loadFailure: Response | undefined;

  constructor(scope: Scope, owner: HostOwner) {
    const { shards: partitions, leaseMs, idleMs, activeMax: actorsMax } = scope.settings;
    const kernel = new ActorHost<Message>({ partitions, leaseMs, renewMs: leaseMs / 5, idleMs, actorsMax });
    this.#scope = scope;
    this.#owner = owner;
    this.#account = scope.settings.sharesMemory ? scope.memory.copies.open(this) : undefined;
    this.#kernel = new KernelDriver(scope.env, kernel, (effect) => this.#execute(effect));
    this.#counts = new CallCounts(scope.env.clock);
    this.#loader = new Loader(scope);
    this.shards = new Shards(scope, {
      granted: ({ shard, generation }) => {
        this.#kernel.feed({ kind: 'grant', partition: shard, generation });
        this.#waker.rescan();
      },
      revoked: (shard) => this.#revoke(shard),
      released: () => owner.shardReleased(),
    });
    const committer = new Committer(scope, {
      committed: (activation, writes) => this.#committed(activation, writes),
      refused: (activation, error) => this.#end(activation, refused(error)),
      lost: (shard) => this.shards.lose(shard),
    });
    const { handlers, stubOf, name } = owner;
    this.#scheduler = new Scheduler({ scope, handlers, stubOf, committer, loader: this.#loader }, name);
    this.#waker = new Waker(scope, owner.types.values(), {
      shards: () => this.shards.inPhase('serving').map(({ shard }) => shard),
      wake: (row, done) =>
        this.submit({ kind: 'wake', actor: actorOfRow(row), row }, undefined, ({ kind }) => done(kind === 'done')),
    });
    this.#subscribers = new Subscribers(scope, {
      read: (request, deadline, respond) => this.#route(request, deadline, respond),
      versionOf: (actor) => {
        const activation = this.#activations.get(actor);
        return activation?.phase === 'active' ? activation.version : undefined;
      },
    });
    this.#courier = new Courier(scope, {
      outboxOf: (sender) => this.#activations.get(sender)?.committedOutbox ?? NONE,
      deliver: (request) => owner.deliver(request),
      acknowledge: (actor, to, position) =>
        new Promise((resolve) => this.submit({ kind: 'ack', actor, to, position }, undefined, resolve)),
    });
  }

  start(): void {
    this.#kernel.feed({ kind: 'start' });
    void this.#waker.run();
  }

  renewed(id: number): void {
    this.#kernel.feed({ kind: 'renewed', id });
  }

  /** Drops all shards, and asks for a new lease. */
  leaseEnded(): void {
    this.shards.loseAll();
    this.#kernel.feed({ kind: 'unknown-host' });
    this.#kernel.feed({ kind: 'start' });
  }

  /** Starts no more alarms. The next owner of each shard finds those that are due. */
  drain(): void {
    this.#waker.drain();
  }

  /** Drops all shards and stops all timers. */
  stop(): void {
    this.#kernel.stop();
    this.shards.loseAll();
    this.#scheduler.stop();
  }

  submit(request: Request, deadline: Instant | undefined, respond: Respond): void {
    if (request.kind === 'read' && request.poll !== undefined)
      this.#subscribers.poll(request, request.poll, deadline, respond);
    else this.#route(request, deadline, respond);
  }

  /** Returns the load since the previous call. */
  takeLoad(): Load {
    return { ...this.#counts.take(this.#activations), subscriptions: this.#subscribers.size };
  }

  /** Called by the budget, possibly while this host is changing an actor. */
  shrink(shareBytes: number): void {
    if (this.#shareBytes === Number.POSITIVE_INFINITY) nextMicrotask(() => this.#evictIfFull());
    this.#shareBytes = shareBytes;
  }

  #resize(bytes: number, actors: number): void {
    this.#sizeBytes += bytes;
    this.#account?.add(bytes + actors * ACTIVATION_BYTES);
  }

  #route(request: Request, deadline: Instant | undefined, respond: Respond): void {
    const name = typeOf(request.actor);
    const needsCode = request.kind !== 'command' && request.kind !== 'wake';
    const type = this.#owner.types.get(name) ?? (needsCode ? undefined : unknownType(name));
    // During a deployment that adds a type, the shard is about to move to a process that has it.
    if (type === undefined) respond(retryLater('the process that owns it has not passed its type to startActors()'));
    else this.#kernel.feed({ kind: 'message', actor: request.actor, message: { request, type, respond }, deadline });
  }

  #execute(effect: HostEffect<Message>): void {
    switch (effect.kind) {
      case 'renew':
        return this.#owner.renew(effect.id);
      case 'activate':
        return this.#activate(
          new Activation(this.#scope.values, effect.actor, effect.activation, this.shards.get(effect.fence.partition)!),
        );
      case 'deliver':
        return this.#deliver(this.#find(effect), effect.message, effect.deadline);
      case 'deactivate':
        return this.#deactivate(this.#find(effect), effect.reason);
      case 'released':
        return this.shards.stopped({ shard: effect.partition, generation: effect.generation });
      case 'rejected':
        return effect.message.respond(
          (effect.why === 'not-activated' && this.#loadFailure) || retryLater(WHY[effect.why]),
        );
      case 'confirmed':
      case 'excluded':
        // Only a directory needs these. Here, the leases of the shards decide who owns them.
        return;
    }
  }

  /** An effect may have been queued before its activation ended. */
  #find({ actor, activation }: { readonly actor: string; readonly activation: number }): Activation | undefined {
    const found = this.#activations.get(actor);
    return found?.number === activation ? found : undefined;
  }

  #activate(activation: Activation): void {
    const { key: actor, number, shard } = activation;
    this.#activations.set(actor, activation);
    shard.activations.add(actor);
    const loaded = (row: string | undefined): void => {
      if (activation.phase !== 'loading') return;
      activation.loaded(row);
      this.#resize(activation.sizeBytes, 1);
      this.#scheduler.spawn(activation);
      this.#kernel.feed({ kind: 'activated', actor, activation: number });
    };
    const failed = (error: unknown): void => {
      if (activation.phase !== 'loading') return;
      this.#loadFailure = isTransient(error) ? retryLater(`it cannot be loaded: ${reasonOf(error)}`) : refused(error);
      this.#end(activation, this.#loadFailure, 'activation-failed');
    };
    this.#loader.load(shard.shard, actor).then(loaded).catch(failed);
  }

  #deliver(
    activation: Activation | undefined,
    { request, type, respond }: Message,
    deadline: Instant | undefined,
  ): void {
    if (activation === undefined) return respond(retryLater(WHY.moving));
    const { key: actor, number } = activation;
    const finish = (response: Response): void => {
      activation.responded();
      respond(response);
      this.#kernel.feed({ kind: 'handled', actor, activation: number });
      this.#evictIfFull();
    };
    activation.inFlight += 1;
    const isLocalWork = request.kind === 'wake' || request.kind === 'ack' || request.kind === 'command';
    if (!isLocalWork) this.#counts.add(activation);
    if (isLocalWork || activation.inFlight <= this.#scope.settings.mailboxMax)
      return this.#scheduler.submit({ activation, type, request, deadline, respond: finish });
    const message = `${actor} is overloaded: its mailbox has ${this.#scope.settings.mailboxMax} calls`;
    finish(refused(new EngineError('unavailable', message, { reason: 'overloaded' })));
  }

  #committed(activation: Activation, writes: readonly ActorWrite[]): void {
    const { sizeBytes: previousBytes, committedState: previousState } = activation;
    const waiters = activation.committed();
    if (activation.phase === 'active') this.#resize(activation.sizeBytes - previousBytes, 0);
    for (const { key, dueAt, previousDueAt } of writes)
      if ((dueAt ?? previousDueAt) !== undefined) this.#waker.schedule(key, dueAt);
    if (activation.committedOutbox.length > 0) this.#courier.dispatch(activation.key);
    for (const waiter of waiters) waiter(undefined);
    if (activation.committedState !== previousState) this.#subscribers.changed(activation.key);
  }

  #revoke(shard: OwnedShard): void {
    this.#kernel.feed({ kind: 'revoke', partition: shard.shard, generation: shard.generation });
    if (shard.phase === 'lost') for (const actor of shard.activations) this.#end(this.#activations.get(actor)!, LOST);
    this.#subscribers.revoked(shard.shard);
  }

  #deactivate(activation: Activation | undefined, reason: DeactivationReason): void {
    if (activation === undefined) return;
    if (reason === 'lost') this.shards.lose(activation.shard);
    if (activation.phase === 'loading' || !activation.shard.isWritable) return this.#end(activation, LOST);
    if (activation.phase !== 'active') return;
    activation.phase = 'stopping';
    this.#resize(-activation.sizeBytes, -1);
    this.#scheduler.retire(activation, () => activation.whenDurable(() => this.#end(activation, LOST)));
    this.#evictIfFull();
  }

  /** Ends an activation immediately. Requests that still wait for its commit receive `failure`. */
  #end(activation: Activation, failure: Response, as: 'deactivated' | 'activation-failed' = 'deactivated'): void {
    const { key: actor, number, phase, shard } = activation;
    if (phase === 'ended') return;
    if (phase === 'active') this.#resize(-activation.sizeBytes, -1);
    this.#activations.delete(actor);
    shard.activations.delete(actor);
    activation.end(failure);
    this.#scheduler.retire(activation);
    this.#kernel.feed({ kind: as, actor, activation: number });
  }

  #evictIfFull(): void {
    const isOverShare = (this.#account?.sizeBytes ?? 0) > this.#shareBytes;
    if (!isOverShare) this.#shareBytes = Number.POSITIVE_INFINITY;
    if (isOverShare || this.#sizeBytes > this.#scope.settings.memoryBytesMax) this.#kernel.feed({ kind: 'evict' });
  }
}
