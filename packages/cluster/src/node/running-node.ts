/**
 * Starts and stops one node of the consistent core. Components start in dependency order and stop in reverse:
 *
 *     identity -> data directory (lock) -> log, snapshots -> port -> Raft -> core -> ranges -> native server
 *
 * If a step fails, the earlier ones are stopped before the error is thrown.
 */

import { type Address, type Env, Histogram } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { Client } from '../client/client.ts';
import { leasesOf } from '../client/client-leases.ts';
import type { Core } from '../core/core.ts';
import { NativeServer } from '../core/server/native-server.ts';
import { CoreService } from '../core/service/core-service.ts';
import { ServedMachine } from '../core/service/served-machine.ts';
import { formatAddress } from '../protocol/addresses.ts';
import { CoreError } from '../protocol/errors.ts';
import type { NodeHealth, StopAdvice } from '../protocol/health.ts';
import type { MemberRecord } from '../protocol/requests.ts';
import type { CoreStatus } from '../protocol/statuses.ts';
import type { RaftGroup } from '../raft/index.ts';
import { RollCall } from '../raft/roll-call.ts';
import { RangeService } from '../ranges/range-service.ts';
import { type DataDirectory, isFirstStart, openDataDirectory } from '../storage/index.ts';
import { Channels } from '../transport/channels.ts';
import { NodeTransport } from '../transport/index.ts';
import type { ClientConnection, ClientHandler } from '../transport/types.ts';
import { HISTORIES_SINCE, INHERITED_HISTORY } from '../wire/index.ts';
import { CrdtHosts, type CrdtPeers } from './backup/crdt-hosts.ts';
import { takeBackup } from './backup/take-backup.ts';
import type { CoreNodeConfig } from './config.ts';
import { startCoreGroup } from './core-group.ts';
import type { CoreNode } from './core-node.ts';
import { CORE, coreSource, crdtSource, HealthMonitor } from './health/node-health.ts';
import { type NodeIdentity, ownRecord } from './membership/identity.ts';
import { waitsForPromotion } from './membership/learner-mark.ts';
import { MembersFile } from './membership/members-file.ts';
import { startMembershipTasks } from './membership/membership-tasks.ts';
import type { NodeContext } from './node-context.ts';
import { kvServer, type NodeRanges, nodeRanges } from './node-ranges.ts';
import { UsersFile } from './users-file.ts';
import { retryUntilAborted } from './waiting.ts';

/** How long `stop` waits for a leadership transfer, and then for requests in flight. */
const HAND_OVER_MS = 1000;
const DRAIN_MS = 500;
const DRAIN_LOOK_MS = 10;
const VERSION = '0.1.0';

/** State kept in files next to the log, available before the log can be replayed. */
interface SideFiles {
  readonly membersFile: MembersFile;
  readonly remembered: readonly MemberRecord[];
  readonly usersFile: UsersFile;
}

export class RunningNode implements CoreNode {
  readonly fatal: Promise<Error>;
  readonly removed: Promise<void>;
  readonly #env: Env;
  readonly #config: CoreNodeConfig;
  readonly #identity: NodeIdentity;
  /** Cleanup functions, in start order. */
  readonly #started: (() => Promise<void>)[] = [];
  readonly #fatal: PromiseWithResolvers<Error> = Promise.withResolvers();
  readonly #removed: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly #logWrites: Histogram = Histogram.doubling(0.001, 14);
  #transport!: NodeTransport;
  #service!: CoreService;
  #ranges!: RangeService;
  #rollCall!: RollCall;
  #crdtHosts!: CrdtHosts;
  #monitor!: HealthMonitor;
  #server: NativeServer | undefined;
  /** Open clients from `client()`, which close with the node. */
  readonly #clients: Set<Client> = new Set();
  /** The error that made the node stop itself. */
  failure: Error | undefined;
  #stopping: Promise<void> | undefined;

  constructor(env: Env, config: CoreNodeConfig, identity: NodeIdentity) {
    this.#env = env;
    this.#config = config;
    this.#identity = identity;
    this.fatal = this.#fatal.promise;
    this.removed = this.#removed.promise;
  }

  async start(): Promise<void> {
    const directory = await this.#openDirectory();
    const isGiven = this.#identity.isGivenLearner === true;
    const waits = await waitsForPromotion(this.#env.disk, directory.path, isGiven);
    const membersFile = new MembersFile(this.#env, directory.path);
    this.#started.push(() => membersFile.close());
    const remembered = await membersFile.read();
    const machine = new ServedMachine(this.#env, this.#config.slices?.units);
    const usersFile = await this.#followUsers(directory, machine);
    try {
      this.#transport = await this.#listen(machine);
    } catch (error) {
      // A founding member's id depends on its address. Release the directory, so that a retry with another port works.
      if (this.#identity.initial.voters.length > 0) await directory.disclaim();
      throw error;
    }
    this.#rollCall = this.#answerRollCalls();
    const transport = this.#transport;
    const isHost = this.#config.crdt !== undefined;
    this.#crdtHosts = new CrdtHosts({
      env: this.#env,
      directory: directory.path,
      transport,
      isHost,
      members: () => this.#service.members,
    });
    this.#started.push(() => this.#crdtHosts.close());
    const context: NodeContext = {
      env: this.#env,
      config: this.#config,
      identity: this.#identity,
      onStop: (undo) => void this.#started.push(undo),
      fail: (reason) => this.#fail(reason),
    };
    const { host, group } = await startCoreGroup(context, {
      directory,
      machine,
      transport,
      logWrites: this.#logWrites,
    });
    this.#service = this.#serve(group, machine, { membersFile, remembered, usersFile });
    this.#started.push(async () => {
      this.#service.stop();
      await host.stop();
    });
    this.#ranges = this.#createRanges(directory, machine, group);
    this.#started.push(() => this.#ranges.close());
    const { crdt, joinAs } = this.#config;
    const becomesVoter = joinAs !== 'learner' && !waits;
    this.#monitor = new HealthMonitor(this.#env.tasks, this.#identity.nodeId, [
      coreSource(this.#service, this.#rollCall, becomesVoter, () => transport.rivals),
      this.#ranges.health,
      ...(crdt === undefined ? [] : [crdtSource(this.#service, crdt)]),
    ]);
    this.#server = new NativeServer(this.#env, this.#service, this.#config.audit, kvServer(this.#ranges));
    this.#started.push(async () => this.#server?.stop());
    startMembershipTasks(context, {
      service: this.#service,
      machine,
      group,
      transport,
      remembered,
      promote: becomesVoter,
      onRemoved: this.#removed.resolve,
    });
    await this.#ranges.open();
    this.#env.log.info('node started', {
      node: this.#config.name,
      id: this.#identity.nodeId,
      cluster: this.#identity.clusterId,
      address: formatAddress(this.address),
    });
  }

  async #openDirectory(): Promise<DataDirectory> {
    const { clusterId, nodeId } = this.#identity;
    const directory = await openDataDirectory(this.#env, this.#config.dataDirectory, { clusterId, nodeId });
    this.#started.push(async () => directory[Symbol.asyncDispose]());
    return directory;
  }

  async #followUsers(directory: DataDirectory, served: ServedMachine): Promise<UsersFile> {
    const file = new UsersFile(this.#env, directory.path, this.#identity.clusterId);
    this.#started.push(() => file.close());
    await file.read();
    if (this.#config.passwords !== undefined && (await isFirstStart(this.#env.disk, directory))) await file.begin();
    served.onApplied(() => file.follow(served.machine.users));
    return file;
  }

  async #listen({ machine }: ServedMachine): Promise<NodeTransport> {
    const { clusterId, nodeId } = this.#identity;
    const onClient = (client: ClientConnection): ClientHandler | undefined => this.#server?.accept(client);
    const transport = await NodeTransport.listen({
      env: this.#env,
      self: nodeId,
      clusterId,
      listen: this.#config.listen,
      onClient,
      peerVersionMin: () => machine.commonVersion,
      // The ranges belong to one history of the core, whose record has founded them.
      historyChannels: [Channels.ranges, Channels.rangeRaft, Channels.rangeSnapshot],
      ...(this.#config.connectionsMax === undefined ? {} : { clientsMax: this.#config.connectionsMax }),
    });
    this.#started.push(() => transport.close());
    return transport;
  }

  #answerRollCalls(): RollCall {
    return new RollCall({
      transport: this.#transport,
      replicas: () => (this.#server === undefined ? [] : [[CORE, this.status.raft], ...this.#ranges.statuses()]),
      nameOf: (node) => this.#service.members.find(({ id }) => id === node)?.name || `member ${node}`,
    });
  }

  async #confirmQuorum(voters: readonly number[]): Promise<string | undefined> {
    const shortfall = (await this.#rollCall.call(voters)).shortfallOf(CORE, voters);
    return shortfall && `the core would lose its majority: ${shortfall.absences.join(', and ')}`;
  }

  #serve(group: RaftGroup, machine: ServedMachine, { membersFile, remembered, usersFile }: SideFiles): CoreService {
    const { clusterId, nodeId, known } = this.#identity;
    const { quotaBytes, history, version, pagesUrl, isStarting, raft, passwords } = this.#config;
    return new CoreService({
      env: this.#env,
      group,
      machine,
      transport: this.#transport,
      clusterId,
      self: ownRecord(this.#config, nodeId, this.address),
      founders: remembered.length > 0 ? remembered : known,
      version: version ?? VERSION,
      measured: () => ({ logWrites: this.#logWrites, members: this.#transport.traffic }),
      passwords,
      areUsersBehind: () => usersFile.isAheadOf(machine.machine.users),
      areUsersUnknown: () => usersFile.isUnknown,
      onCurrent: () => usersFile.caughtUp(machine.machine.users),
      node: this,
      backup: (options) =>
        takeBackup(
          {
            clock: this.#env.clock,
            core: this.#service,
            ranges: this.#ranges,
            crdt: this.#config.crdt,
            crdtHosts: this.#crdtHosts,
          },
          options,
        ),
      confirmQuorum: (voters) => this.#confirmQuorum(voters),
      beforeRemoval: (member) => this.#ranges.release(member),
      onMembers: (members) => membersFile.save(members),
      ...(pagesUrl === undefined ? {} : { pagesUrl }),
      isStarting,
      ...(quotaBytes === undefined ? {} : { quotaBytes }),
      ...(history === undefined ? {} : { history }),
      ...(raft?.electionTimeoutMs === undefined ? {} : { electionTimeoutMs: raft.electionTimeoutMs }),
    });
  }

  #createRanges(directory: DataDirectory, { machine }: ServedMachine, group: RaftGroup): RangeService {
    return new RangeService({
      env: this.#env,
      path: `${directory.path}/ranges`,
      owner: { clusterId: this.#identity.clusterId, nodeId: this.#identity.nodeId },
      transport: this.#transport,
      core: this.#service,
      rollCall: this.#rollCall,
      isCoreCurrent: () => this.#service.isCurrent,
      isCoreRestored: () => machine.hasOpenGap || machine.revisionGaps.length > 0,
      epochRecord: (name) => machine.epochRecord(name),
      mayDrawHistory: () => group.history > INHERITED_HISTORY || machine.commonVersion >= HISTORIES_SINCE,
      config: this.#config.ranges ?? {},
      logOptions: this.#config.storage,
      onFatal: (reason) => this.#fail(reason),
    });
  }

  get core(): Core {
    return this.#service;
  }

  get ranges(): NodeRanges {
    return nodeRanges(this.#ranges, this.#service);
  }

  get crdtPeers(): CrdtPeers {
    return this.#crdtHosts;
  }

  get address(): Address {
    return this.#transport.address;
  }

  get status(): CoreStatus {
    return this.#service.status;
  }

  health(): NodeHealth {
    return this.#monitor.health();
  }

  stopAdvice(): Promise<StopAdvice> {
    return this.#monitor.stopAdvice();
  }

  async client(given: Parameters<CoreNode['client']>[0] = {}): Promise<Client> {
    const { signal, ...options } = given;
    if (this.#stopping !== undefined) throw new CoreError('stopped', 'client: the node was stopped');
    const own = { endpoints: [this.address], clusterId: this.#identity.clusterId, name: this.#config.name };
    // The other members may have founded the cluster again, and would serve the application their empty history.
    const isTrusted = (member: number): boolean => this.#transport.speaksFor(member as NodeId);
    const client = new Client({ env: this.#env, ...own, ...options }, isTrusted);
    this.#clients.add(client);
    void client.closed.then(() => this.#clients.delete(client));
    try {
      // The node itself logs which members are missing.
      await retryUntilAborted(this.#env, { what: 'client', signal, say: () => {} }, () => client.ready());
      return client;
    } catch (error) {
      await client.close();
      throw error;
    }
  }

  #fail(reason: Error): void {
    if (this.failure !== undefined) return;
    this.failure = reason;
    this.#env.log.error('node failed', { node: this.#config.name, reason: reason.message });
    this.#fatal.resolve(reason);
    void this.stop();
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    if (this.#server !== undefined && this.failure === undefined) {
      // Release the clients' locks while the cluster is still reachable.
      await Promise.all(Array.from(this.#clients, (client) => leasesOf(client).leave()));
      await Promise.all([this.#handOver(), this.#ranges.handOver(HAND_OVER_MS)]);
      await this.#drain();
    }
    for (const undo of this.#started.reverse()) {
      try {
        await undo();
      } catch (error) {
        this.#env.log.warn('error while stopping the node', { node: this.#config.name, reason: String(error) });
      }
    }
    // Not awaited, so that a program that exits after `stop()` does so before its pending calls reject.
    for (const client of this.#clients) void client.close();
  }

  async #handOver(): Promise<void> {
    try {
      await this.#service.handOver(HAND_OVER_MS);
    } catch (error) {
      this.#env.log.debug('leadership transfer failed', { reason: String(error) });
    }
  }

  async #drain(): Promise<void> {
    const { clock } = this.#env;
    const until = Instant.add(clock.monotonic(), DRAIN_MS);
    while (this.#service.busy && clock.monotonic() < until) await sleep(this.#env, DRAIN_LOOK_MS);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
