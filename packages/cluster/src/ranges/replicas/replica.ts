import type { Env } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { GroupStatus, RaftGroup } from '../../raft/index.ts';
import type { RollCall } from '../../raft/roll-call.ts';
import { DirectoryLeader } from '../directory/directory-leader.ts';
import { type RangeFigures, RangeLeader } from '../leader/range-leader.ts';
import { haveSameNodes, healthyMembers, nextReconfiguration, type Reconfiguration } from '../leader/reconfiguration.ts';
import { type Group, groupName } from '../protocol/directory.ts';
import {
  type DirectoryRequest,
  failed,
  type GroupReport,
  type RangeRequest,
  type Reply,
  retry,
  type Sync,
} from '../protocol/messages.ts';
import { Jobs, type Spawn } from '../support/jobs.ts';
import { Leadership } from '../support/leadership.ts';

type Leader = RangeLeader | DirectoryLeader;

type Role =
  | { readonly kind: 'follower' }
  /** Elected, but the state may not include all earlier commits yet. */
  | { readonly kind: 'elected'; readonly leadership: Leadership }
  | { readonly kind: 'leader'; readonly leadership: Leadership; readonly leader: Leader };

interface ReplicaParts {
  readonly env: Env;
  readonly id: number;
  readonly group: RaftGroup;
  readonly spawn: Spawn;
  readonly rollCall: RollCall;
  readonly lead: (leadership: Leadership) => Leader;
  readonly onLeader: (node: number, term: number) => void;
}

const CONFIRM_AGAIN_MS = 50;
const NO_FIGURES: RangeFigures = {
  sizeBytes: 0,
  keys: 0,
  locks: 0,
  operationsPerSecond: 0,
  sampleKeys: [],
  wantsHorizon: false,
};

/** This node's member of one Raft group. While it leads, it serves requests and changes the group's membership. */
export class Replica {
  readonly #parts: ReplicaParts;
  readonly #jobs: Jobs<'reconfigure'>;
  readonly #subscription: Disposable;
  #role: Role = { kind: 'follower' };
  #hasLoggedConfiguration = false;
  #freshness: 'unknown' | 'asking' | 'confirmed' = 'unknown';
  #live: readonly number[] = [];
  /** The version of the group's latest entry in the directory. */
  #changedAt = 0;

  constructor(parts: ReplicaParts) {
    this.#parts = parts;
    this.#jobs = new Jobs(parts.spawn);
    this.#subscription = parts.group.onChange((status) => this.#changed(status));
    this.#changed(parts.group.status);
  }

  get status(): GroupStatus {
    return this.#parts.group.status;
  }

  /** The nodes whose replicas come from another founding of the group. */
  get rivals(): readonly number[] {
    return this.#parts.group.rivals;
  }

  /** Whether this replica has applied all that was committed before it started. If that is unknown, it finds out. */
  hasCaughtUp(): boolean {
    if (this.#freshness !== 'unknown') return this.#freshness === 'confirmed';
    this.#freshness = 'asking';
    this.#parts.group.readBarrier((error) => {
      this.#freshness = error === undefined ? 'confirmed' : 'unknown';
    });
    return false;
  }

  serve(request: RangeRequest | DirectoryRequest): Reply | Promise<Reply> {
    const role = this.#role;
    if (role.kind === 'follower') return { kind: 'not-leader', leader: this.#parts.group.status.leader };
    if (role.kind === 'elected') return retry(`Raft group ${this.#parts.id} has just elected a leader`);
    const { leader } = role;
    if (request.kind === 'timestamps' || request.kind === 'pin' || request.kind === 'administer') {
      if (leader instanceof DirectoryLeader) return leader.serve(request);
    } else if (leader instanceof RangeLeader) return leader.serve(request);
    return failed('unsupported', `Raft group ${this.#parts.id} does not serve ${request.kind} requests`);
  }

  tick(): void {
    if (this.#role.kind === 'leader') this.#role.leader.tick();
  }

  /** Acts on the group's entry in the directory. Returns a report if this node leads it. */
  sync(entry: Group, { live, horizon }: Sync): GroupReport | undefined {
    this.#live = live;
    this.#changedAt = entry.changedAt;
    if (this.#role.kind !== 'leader') return undefined;
    const { leader } = this.#role;
    const { group, id } = this.#parts;
    const { status } = group;
    if (status.role !== 'leader') return undefined;
    // The initial configuration is not in the log, so a replica that starts empty could not learn it. Write it there.
    const step: Reconfiguration | undefined =
      entry.isFounding && !this.#hasLoggedConfiguration
        ? { kind: 'configure', voters: status.configuration.voters, learners: [] }
        : nextReconfiguration(status, entry.replicas as NodeId[], live);
    // A step that fails is tried again at the next sync.
    if (step !== undefined) this.#jobs.start('reconfigure', () => this.#reconfigure(step, entry).catch(() => {}));
    const { voters, outgoing, learners } = status.configuration;
    const isStable = outgoing.length + learners.length === 0 && !this.#jobs.isRunning('reconfigure');
    const healthy = healthyMembers(status, live);
    return {
      group: id,
      term: status.term,
      voters: isStable ? voters : [],
      lagging: [...voters, ...learners].filter((node) => !healthy.has(node)),
      ...(leader instanceof RangeLeader ? leader.sync(horizon) : NO_FIGURES),
    };
  }

  /** Passes the leadership to another voter, so that a shutdown causes no election timeout. */
  async handOver(): Promise<void> {
    const { group } = this.#parts;
    const { status } = group;
    if (status.role !== 'leader') return;
    const healthy = healthyMembers(status, this.#live);
    const successor = status.configuration.voters.find((node) => node !== status.leader && healthy.has(node));
    if (successor !== undefined) await group.transferLeadership(successor).catch(() => {});
  }

  stop(): void {
    this.#subscription[Symbol.dispose]();
    this.#stepDown();
  }

  async #reconfigure(step: Reconfiguration, entry: Group): Promise<void> {
    const { group } = this.#parts;
    if (step.kind === 'transfer-leadership') return group.transferLeadership(step.to);
    const changesVoters = !haveSameNodes(step.voters, group.status.configuration.voters);
    if (changesVoters && !(await this.#confirm(step.voters, entry))) return;
    await group.configure(step.voters, step.learners);
    this.#hasLoggedConfiguration = true;
  }

  /** Asks the future voters themselves, because the group is stuck if it changes to a set without a majority. */
  async #confirm(voters: readonly NodeId[], entry: Group): Promise<boolean> {
    const { group, id, rollCall } = this.#parts;
    const { term } = group.status;
    const roll = await rollCall.call(voters);
    const isStillWanted = group.status.term === term && this.#changedAt === entry.changedAt;
    return isStillWanted && roll.shortfallOf(groupName(id), voters) === undefined;
  }

  #changed({ role, term, leader }: GroupStatus): void {
    if (leader !== undefined) this.#parts.onLeader(leader, term);
    if (this.#role.kind !== 'follower' && role === 'leader' && term === this.#role.leadership.term) return;
    this.#stepDown();
    if (role !== 'leader') return;
    const leadership = new Leadership(this.#parts.env, this.#parts.group, term);
    this.#role = { kind: 'elected', leadership };
    this.#parts.spawn(this.#takeOffice(leadership));
  }

  async #takeOffice(leadership: Leadership): Promise<void> {
    while (!leadership.isOver) {
      if ((await leadership.confirm()) && !leadership.isOver) {
        this.#role = { kind: 'leader', leadership, leader: this.#parts.lead(leadership) };
        return this.tick();
      }
      await leadership.pauses.sleep(CONFIRM_AGAIN_MS);
    }
  }

  #stepDown(): void {
    const role = this.#role;
    this.#role = { kind: 'follower' };
    if (role.kind !== 'follower') role.leadership.end();
    if (role.kind === 'leader' && role.leader instanceof RangeLeader) role.leader.stop();
  }
}
