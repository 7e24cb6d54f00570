/**
 * The health of the transactional key-value store on one node.
 *
 * Readiness is about this node's own replicas. A node that returns must have them before it is ready, however long
 * that takes, because an operator replaces the next disk as soon as it is. What depends on other nodes, such as a
 * leader for an intact replica, is waited for only briefly, and is then an alarm. Once the node has caught up, further
 * replicas from splits and moves do not make it unready.
 */
import type { Clock } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import {
  alarm,
  type HealthProblem,
  type HealthSource,
  highestCost,
  type LossCost,
  NO_COST,
  notReady,
  otherHistory,
  PATIENCE_MS,
  type StoreHealth,
  warning,
} from '../protocol/health.ts';
import { lossCostOf } from '../raft/loss-cost.ts';
import { isIntact, type RollCall } from '../raft/roll-call.ts';
import type { FoundingRecord } from './founding-record.ts';
import { DIRECTORY_GROUP, type Directory, type Group, groupName } from './protocol/directory.ts';
import type { Sync } from './protocol/messages.ts';
import type { Replicas } from './replicas/replicas.ts';
import type { Router } from './routing/router.ts';
import type { Settings } from './settings.ts';

/** Longer than an election, so that a failover raises no alarm. */
const LEADERLESS_MS = 5000;
const NAMED_GROUPS_MAX = 5;
const NO_DIRECTORY = 'this node has not received the directory of ranges yet';

export interface RangeHealthParts {
  readonly clock: Clock;
  readonly self: number;
  readonly settings: Settings;
  readonly record: FoundingRecord;
  readonly router: Router;
  readonly replicas: Replicas;
  readonly rollCall: RollCall;
  /** Whether this node's copy of the core is up to date, and with it `record`. */
  readonly isCoreCurrent: () => boolean;
  readonly isMember: (node: number) => boolean;
}

/** What keeps a node from being ready. */
interface Obstacle {
  readonly message: string;
  /** Whether it stops counting after `PATIENCE_MS`. */
  readonly mayLapse: boolean;
}

export class RangeHealth implements HealthSource {
  readonly #parts: RangeHealthParts;
  /** `since` is when the node last lacked something of its own. */
  #state: { readonly kind: 'returning'; since: Instant } | { readonly kind: 'caught-up' };
  #live: readonly number[] = [];
  /** Whether the node started without replicas. Undefined until the directory arrives. */
  #isNew: boolean | undefined;
  /** When each group was last known to have a leader, or was first seen. */
  #ledAt = new Map<number, Instant>();

  constructor(parts: RangeHealthParts) {
    this.#parts = parts;
    this.#state = { kind: 'returning', since: parts.clock.monotonic() };
  }

  synced({ live, leaders }: Sync, { groups }: Directory): void {
    const { clock, self, replicas } = this.#parts;
    const now = clock.monotonic();
    this.#isNew ??= !replicas.isOpen;
    const led = new Set(leaders.map(({ group }) => group));
    this.#ledAt = new Map(groups.map(({ id }) => [id, led.has(id) ? now : (this.#ledAt.get(id) ?? now)]));
    // A new leader of the directory knows of no live node at first.
    if (live.length === 0) return;
    this.#live = live;
    if (!live.includes(self)) this.#state = { kind: 'returning', since: now };
  }

  report(): StoreHealth {
    const { settings, replicas, router, record, isCoreCurrent } = this.#parts;
    const isKnown = replicas.isOpen || router.directory !== undefined || (isCoreCurrent() && !record.exists);
    return {
      store: 'kv',
      problems: [...this.#readiness(), ...this.#alarms(), ...this.#warnings(), ...this.#splits()],
      usedBytes: isKnown ? replicas.sizeBytes : null,
      quotaBytes: settings.quotaBytes === Number.MAX_SAFE_INTEGER ? null : settings.quotaBytes,
    };
  }

  async lossCost(): Promise<LossCost> {
    const { self, router, record, rollCall, isCoreCurrent } = this.#parts;
    const { directory } = router;
    if (directory === undefined) {
      return isCoreCurrent() && !record.exists ? NO_COST : { kind: 'unknown', reason: NO_DIRECTORY };
    }
    const own = this.#hosted(directory);
    const roll = await rollCall.call(own.flatMap(({ hosts }) => hosts));
    return highestCost(own.map(({ id, replicas }) => lossCostOf(roll, groupName(id), self, replicas)));
  }

  #readiness(): readonly HealthProblem[] {
    const { clock, isCoreCurrent } = this.#parts;
    const now = clock.monotonic();
    // A node that is cut off from the core may be missing changes of the directory too.
    if (!isCoreCurrent()) this.#state = { kind: 'returning', since: now };
    const state = this.#state;
    if (state.kind === 'caught-up') return [];
    const obstacle = this.#obstacle();
    if (obstacle?.mayLapse === false) state.since = now;
    if (obstacle !== undefined && now - state.since < PATIENCE_MS) return [notReady('catching-up', obstacle.message)];
    if (isCoreCurrent() && (obstacle === undefined || this.#parts.router.directory !== undefined))
      this.#state = { kind: 'caught-up' };
    return [];
  }

  #obstacle(): Obstacle | undefined {
    const { self, record, router, replicas } = this.#parts;
    const { directory } = router;
    if (directory === undefined) {
      if (!record.exists) return undefined;
      // Without a replica on its disk, the node cannot tell that it has lost none.
      const own = [...replicas.statuses()];
      const isWhole = own.length > 0 && own.every(([, status]) => isIntact(status));
      return { message: NO_DIRECTORY, mayLapse: isWhole || !record.isFounded };
    }
    const own = this.#hosted(directory);
    const empty = own.filter(({ id }) => {
      const status = replicas.get(id)?.status;
      return status === undefined || !isIntact(status);
    });
    if (empty.length > 0) return { message: `this node has not received ${namesOf(empty)} yet`, mayLapse: false };
    const behind = own.filter((group) => {
      const replica = replicas.get(group.id)!;
      const votes = replica.status.configuration.voters.includes(self as NodeId);
      return !replica.hasCaughtUp() || (group.replicas.includes(self) && !votes);
    });
    if (behind.length > 0) {
      const isProgressing = behind.some(({ id }) => replicas.get(id)!.status.leader !== undefined);
      return { message: `this node is catching up with ${namesOf(behind)}`, mayLapse: !isProgressing };
    }
    return this.#missingReplicas(directory);
  }

  /**
   * A node that replaces a member has nothing assigned at first. It must not pass for a replacement until it is one.
   */
  #missingReplicas({ groups, draining }: Directory): Obstacle | undefined {
    const { self, settings, isMember } = this.#parts;
    const orphaned = groups.filter(({ hosts }) => !hosts.every(isMember));
    if (orphaned.length > 0) {
      const isProgressing = this.#isNew === true && orphaned.some(({ id }) => !this.#isLeaderless(id));
      return {
        message: `a removed member's replicas of ${namesOf(orphaned)} are being replaced`,
        mayLapse: !isProgressing,
      };
    }
    if (draining.includes(self)) return undefined;
    const due = groups.filter(({ replicas, hosts }) => replicas.length < settings.replicas && !hosts.includes(self));
    return due.length === 0 ? undefined : { message: `this node is about to receive ${namesOf(due)}`, mayLapse: true };
  }

  #isLeaderless(group: number): boolean {
    const now = this.#parts.clock.monotonic();
    return now - (this.#ledAt.get(group) ?? now) >= LEADERLESS_MS;
  }

  #alarms(): readonly HealthProblem[] {
    const { clock, settings, record, router, replicas } = this.#parts;
    const problems: HealthProblem[] = [];
    const now = clock.monotonic();

    const advice = 'start the members that are down';
    const state = this.#state;
    const hasGivenUp = state.kind === 'returning' && now - state.since >= PATIENCE_MS;
    if (router.directory === undefined ? record.isFounded && hasGivenUp : this.#isLeaderless(DIRECTORY_GROUP)) {
      problems.push(alarm('no-leader', `the directory of ranges has no reachable leader: ${advice}`));
    } else {
      const leaderless = router.directory?.groups.filter(({ id }) => this.#isLeaderless(id)) ?? [];
      if (leaderless.length > 0) problems.push(alarm('no-leader', `no leader for ${namesOf(leaderless)}: ${advice}`));
    }
    if (replicas.sizeBytes > settings.quotaBytes) {
      const full = 'the key-value store exceeds kvQuotaBytes on this node, so the ranges that it leads refuse values';
      problems.push(alarm('no-space', `${full}: delete keys, add nodes or raise the quota`));
    }
    return problems;
  }

  #warnings(): readonly HealthProblem[] {
    const { self, router } = this.#parts;
    const { directory } = router;
    if (directory === undefined) return [];
    const problems: HealthProblem[] = [];
    const isAway = (node: number): boolean => node !== self && !this.#live.includes(node);
    const short = this.#live.length === 0 ? [] : this.#hosted(directory).filter(({ hosts }) => hosts.some(isAway));
    if (short.length > 0) problems.push(warning('under-replicated', `a replica of ${namesOf(short)} is unreachable`));
    if (directory.draining.includes(self))
      problems.push(warning('draining', 'this node is being drained of its ranges'));
    return problems;
  }

  #splits(): readonly HealthProblem[] {
    const { replicas, rollCall } = this.#parts;
    return [...replicas.statuses()].flatMap(([id, { leader }]) => {
      const names = replicas.get(id)!.rivals.map((node) => rollCall.nameOf(node));
      return otherHistory(groupName(id), names, leader !== undefined);
    });
  }

  #hosted({ groups }: Directory): readonly Group[] {
    return groups.filter(({ hosts }) => hosts.includes(this.#parts.self));
  }
}

function namesOf(groups: readonly Group[]): string {
  const named = groups.slice(0, NAMED_GROUPS_MAX).map(({ id }) => groupName(id));
  const more = groups.length - named.length;
  return `${named.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
