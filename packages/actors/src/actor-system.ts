/**
 * One process of a group of actors. It connects the directory, the network, the calling side and the host, and has
 * their life cycle: join, serve, hand over, leave.
 */
import { EngineError } from '@quorate/engines';
import { type Context, isOutage, sleepUnlessAborted, withTimeout } from '@quorate/engines/internal';
import { Instant, reasonOf } from '@quorate/patterns/base';
import { partitionOf } from '@quorate/patterns/partitioning';
import { CommandInbox } from './admin/command-inbox.ts';
import type { ActorType } from './api/definition.ts';
import { Caller } from './calls/caller.ts';
import { type Network, type NetworkSettings, noHostError, openNetwork, unreachableError } from './calls/network.ts';
import { Stubs } from './calls/stubs.ts';
import {
  type ActorProcessStatus,
  areIncompatible,
  type Directory,
  isHost,
  type Member,
  type TypeVersions,
} from './directory/directory.ts';
import { Membership } from './directory/membership.ts';
import { ProcessLease } from './directory/process-lease.ts';
import { Handlers } from './host/handlers.ts';
import { Host } from './host/host.ts';
import { TURN_MS } from './host/turns/turn.ts';
import { warnOfHotReload } from './runtime/hot-reload.ts';
import { typeOf } from './runtime/keys.ts';
import { createScope, type Scope, type Settings, timeoutOf } from './runtime/scope.ts';

/** A start fails if a live process has not connected within this time. */
const REACH_MS = 5000;
/** A sandbox has no network faults, so a host that has not connected within this time has crashed. */
const SANDBOX_REACH_MS = 1500;
/** The time for removing this process from the directory. Otherwise its lease expires. */
const LEAVE_MS = 2000;
/** Starting and closing check their conditions after each round of the membership, and at this interval. */
const CHECK_MS = 10;

export class ActorSystem {
  readonly stubs: Stubs;
  readonly #scope: Scope;
  readonly #stop: AbortController;
  readonly #closing = new AbortController();
  readonly #types: TypeVersions;
  readonly #network: Network;
  readonly #membership: Membership;
  readonly #lease: ProcessLease;
  readonly #handlers: Handlers;
  readonly #caller: Caller;
  readonly #host: Host;
  readonly #commands: CommandInbox;
  #phase: 'joining' | 'serving' | 'leaving' = 'joining';
  /** The transport id of each shard's owner, as of `#directory`. */
  #owners: readonly (number | undefined)[] = [];
  #directory: Directory | undefined;
  /** When this process last had a connection to another, or was alone. */
  #connectedAt: Instant;
  #running: Promise<void> | undefined;
  #closed: Promise<void> | undefined;
  #renewalError: unknown;
  /** Aborted after a round of the membership, to end the current `#nextCheck`. */
  #check: AbortController | undefined;

  /** Resolves when this process has joined its group. */
  static async start(
    context: Context<unknown>,
    types: ReadonlyMap<string, ActorType>,
    settings: Settings,
    network: NetworkSettings,
  ): Promise<ActorSystem> {
    const stop = new AbortController();
    const scope = createScope(context, settings, stop.signal);
    const membership = new Membership(scope);
    // The first request also shows whether the store has its tables.
    await scope.request('starting the actors', () => scope.store.due(settings.group, [0], 0, 1));
    await Promise.all([context.serverClock.refresh(), membership.open()]);
    if (!settings.clientOnly) await checkCompatible(settings, versionsOf(types), membership);
    const system = new ActorSystem(
      scope,
      stop,
      types,
      membership,
      await openNetwork(scope, network, membership.directory.secret),
    );
    try {
      await system.#join(context.shutdown.closing);
      warnOfHotReload(scope, membership.directory.secret, types.values());
      if (!settings.clientOnly)
        for (const [type, version] of Object.entries(versionsOf(types)))
          scope.failing.publish(settings.group, type, version, scope.stopped);
      return system;
    } catch (error) {
      await system.close(0);
      throw error;
    }
  }

  private constructor(
    scope: Scope,
    stop: AbortController,
    types: ReadonlyMap<string, ActorType>,
    membership: Membership,
    network: Network,
  ) {
    const { peers } = network;
    const { env } = scope;
    this.#scope = scope;
    this.#stop = stop;
    this.#types = versionsOf(types);
    this.#network = network;
    this.#membership = membership;
    this.#connectedAt = env.clock.monotonic();
    this.#lease = new ProcessLease(scope);
    this.#handlers = new Handlers(scope, types.values());
    this.#caller = new Caller(scope, peers, {
      ownerOf: (actor) =>
        this.#owners.length === 0 ? undefined : this.#owners[partitionOf(actor, this.#owners.length)],
      refresh: () => membership.refresh(),
      submit: (request, deadline, respond) => this.#host.submit(request, deadline, respond),
    });
    this.stubs = new Stubs(scope, this.#caller, this.#handlers, this.#closing.signal);
    this.#host = new Host(scope, {
      name: String(peers.node),
      types,
      handlers: this.#handlers,
      stubOf: (type, id, options, from) => this.stubs.create(type, id, options, from),
      renew: (id) => void this.#renew(id),
      shardReleased: () => membership.publish(),
      deliver: (request) => {
        // The receiver may be busy with one handler, and then runs this delivery's last one for its whole timeout.
        const timeoutMs = 2 * timeoutOf(scope, types.get(typeOf(request.actor))) + TURN_MS;
        return this.#caller.send(request, Instant.add(env.clock.monotonic(), timeoutMs));
      },
    });
    this.#commands = new CommandInbox(scope, {
      owns: (shard) => this.#host.shards.get(shard) !== undefined,
      submit: (request, deadline, respond) => this.#host.submit(request, deadline, respond),
    });
    peers.subscribe({
      request: (request, deadline, respond) => this.#host.submit(request, deadline, respond),
      response: (id, response) => this.#caller.received(id, response),
      disconnected: (node) => this.#caller.lost(node),
      directoryChanged: () => membership.refresh(),
    });
  }

  /** Stops starting alarms. Calls are still served. */
  drain(): void {
    this.#host.drain();
  }

  /** Hands over the shards and leaves the group. Never rejects. A later call returns the same promise. */
  close(timeoutMs: number): Promise<void> {
    this.#closed ??= this.#close(timeoutMs);
    return this.#closed;
  }

  // --- Joining

  async #join(closing: AbortSignal): Promise<void> {
    const { env, settings, afterCrash } = this.#scope;
    const startedAt = env.clock.monotonic();
    this.#host.start();
    this.#running = this.#membership.run({
      self: () => this.#self(),
      released: () => this.#host.shards.inPhase('released'),
      isConnected: ({ node }) => this.#network.peers.isConnected(node),
      observed: (directory, isOwnChange) => this.#observed(directory, isOwnChange),
    });
    let listedAt: Instant | undefined;
    for (;;) {
      await this.#nextCheck(closing);
      closing.throwIfAborted();
      const now = env.clock.monotonic();
      const status = this.#membership.directory.members.find(({ id }) => id === this.#lease.id)?.status;
      if (status !== undefined && status !== 'joining' && this.#phase !== 'joining') return;
      const cause = this.#renewalError ?? this.#membership.lastError;
      // Unlike an outage, a full backend needs an operator.
      if (isOutage(cause) && cause.reason === 'no-space') throw cause;
      if (now - startedAt > 2 * settings.leaseMs + 2 * REACH_MS)
        throw cause ?? new EngineError('timed-out', 'the actors could not join their group in time');
      if (status === undefined || this.#phase !== 'joining') continue;
      listedAt ??= now;
      // A process that has crashed cannot connect, so only one that renews its lease counts against this one.
      const alive = this.#otherHosts().filter(({ id }) => this.#membership.renewalsOf(id) >= 2);
      const isAlone = afterCrash !== undefined && now - listedAt > SANDBOX_REACH_MS;
      if (isAlone || this.#isConnected()) this.#enter('serving');
      else if (alive.length > 0 && now - listedAt > REACH_MS)
        throw settings.clientOnly
          ? noHostError(alive.map(({ address }) => address))
          : unreachableError(this.#network.address, alive.length);
    }
  }

  #enter(phase: 'serving' | 'leaving'): void {
    this.#phase = phase;
    this.#membership.publish();
  }

  /** A process that is alone needs no timer to fire, so it also starts and closes under fake timers. */
  #nextCheck(signal: AbortSignal): Promise<void> {
    this.#check = new AbortController();
    return sleepUnlessAborted(this.#scope.env, CHECK_MS, signal, this.#check.signal);
  }

  #otherHosts(): Member[] {
    const { members } = this.#membership.directory;
    return members.filter((member) => isHost(member) && member.node !== this.#network.peers.node);
  }

  #isConnected(): boolean {
    // A client does not remove hosts that have crashed.
    const others = this.#otherHosts().filter(({ id }) => !this.#membership.hasExpired(id));
    return others.length === 0 || others.some(({ node }) => this.#network.peers.isConnected(node));
  }

  // --- Serving

  async #renew(id: number): Promise<void> {
    const { stopped, warn, refreshClock } = this.#scope;
    const previous = this.#lease.id;
    this.#scope.reserveConnection(2 * this.#scope.settings.leaseMs);
    refreshClock();
    try {
      const result = await this.#lease.renew(this.#host.takeLoad());
      this.#renewalError = undefined;
      if (stopped.aborted || result === 'failed') return;
      if (result === 'renewed') this.#host.renewed(id);
      else {
        warn(
          'QUORATE_ACTORS',
          'lease',
          'this process has lost the lease of its actors, after a pause or an outage, and joins again',
        );
        this.#host.leaseEnded();
      }
      if (this.#lease.id !== previous) this.#membership.publish();
    } catch (error) {
      this.#renewalError = error;
      if (!isOutage(error))
        warn('QUORATE_ACTORS', 'renewal', `cannot renew the lease of the actors: ${reasonOf(error)}`, error);
    }
  }

  #self(): Member | undefined {
    const { id } = this.#lease;
    const { peers, address } = this.#network;
    if (id === undefined) return undefined;
    return {
      id,
      node: peers.node,
      address,
      status: this.#status(),
      leaseMs: this.#scope.settings.leaseMs,
      types: this.#types,
    };
  }

  #status(): ActorProcessStatus {
    const { env, settings } = this.#scope;
    if (settings.clientOnly) return 'client';
    const now = env.clock.monotonic();
    if (this.#phase !== 'serving' || this.#isConnected()) this.#connectedAt = now;
    if (this.#phase !== 'serving') return this.#phase;
    // If the others have crashed, their leases end before this time has passed.
    return now - this.#connectedAt > 2 * settings.leaseMs ? 'isolated' : 'active';
  }

  #observed(directory: Directory, isOwnChange: boolean): void {
    const { peers } = this.#network;
    const previous = this.#directory;
    this.#check?.abort(null);
    this.#directory = directory;
    this.#host.shards.reconcile(directory, this.#lease.id);
    this.#commands.observe(this.#membership.recordKeys);
    if (isOwnChange) peers.announceChange();
    if (directory === previous) return;
    const nodes = new Map<string | undefined, number>(directory.members.map(({ id, node }) => [id, node]));
    this.#owners = directory.shards.map(({ owner }) => nodes.get(owner));
    // A joining host waits to be dialled, which proves that its address works.
    const isWaiting = this.#phase === 'joining' && !this.#scope.settings.clientOnly;
    peers.connectTo(this.#otherHosts().filter(({ status }) => !isWaiting || status === 'joining'));
    for (const { id, node } of previous?.members ?? [])
      if (!nodes.has(id) && node !== peers.node) this.#caller.lost(node);
  }

  // --- Leaving

  async #close(timeoutMs: number): Promise<void> {
    const { env } = this.#scope;
    const reason = new EngineError('closed', 'the actors are closing or have been closed');
    this.#closing.abort(reason);
    await withTimeout(env, timeoutMs, 'handing over', () => this.#handOver()).catch(() => {});
    this.#stop.abort(reason);
    this.#host.stop();
    this.#caller.stop();
    await withTimeout(env, LEAVE_MS, 'leaving', () => this.#leave()).catch(() => {});
    this.#scope.reserveConnection(0);
    await this.#network[Symbol.asyncDispose]();
  }

  async #handOver(): Promise<void> {
    const { stopped } = this.#scope;
    const { shards } = this.#host;
    shards.isShuttingDown = true;
    // Without a successor, this process's own calls need its shards.
    if (!this.#otherHosts().some(({ status }) => status === 'active')) await this.#caller.drained();
    this.#enter('leaving');
    const hasShards = (): boolean =>
      this.#membership.directory.shards.some(({ owner }) => owner !== undefined && owner === this.#lease.id);
    const isListed = (): boolean =>
      this.#membership.directory.members.some(
        (member) => member.id === this.#lease.id && isHost(member) && member.status !== 'leaving',
      );
    while (!stopped.aborted && (isListed() || hasShards() || shards.inPhase('leaving').length > 0))
      await this.#nextCheck(stopped);
    // If all processes leave together, nobody will serve the remaining calls.
    const hasServer = (): boolean => this.#otherHosts().some(({ status }) => status !== 'leaving');
    while (!stopped.aborted && !this.#caller.isIdle && hasServer()) await this.#nextCheck(stopped);
  }

  async #leave(): Promise<void> {
    const { id } = this.#lease;
    await this.#running;
    if (id === undefined) return;
    await this.#membership.leave(id);
    this.#network.peers.announceChange();
    await this.#lease.release();
  }
}

const versionsOf = (types: ReadonlyMap<string, ActorType>): TypeVersions =>
  Object.fromEntries([...types.values()].map(({ name, version }) => [name, version]));

async function checkCompatible({ group }: Settings, types: TypeVersions, membership: Membership): Promise<void> {
  for (const other of membership.directory.members) {
    if (!isHost(other) || !areIncompatible(other.types, types) || !(await membership.mayBeAlive(other))) continue;
    const [own, theirs] = [types, other.types].map((each) => Object.keys(each).join(', '));
    const message = `this process has the actor types ${own}, but another in the group ${group} has ${theirs}: set group to separate the two, or add and remove types in separate deployments`;
    throw new EngineError('mismatch', message);
  }
}
