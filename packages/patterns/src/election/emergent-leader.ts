/**
 * Emergent leader: the oldest member is the leader. If it is suspected, the next oldest takes over with the votes of a
 * majority of the last known membership.
 *
 * Joshi, "Patterns of Distributed Systems", 2023, "Emergent Leader". That chapter leaves open what happens when
 * membership views differ. Here a view works like a Raft configuration (Ongaro, dissertation 2014, chapter 4):
 *
 * - A member votes for one candidate per generation, and for none whose view is older than its own.
 * - A view changes by one member at a time, and a majority acknowledges each change.
 * - The first view of a generation changes no members.
 *
 * The majorities of any two views in use therefore overlap, and each generation has one leader. The generation is a
 * fencing token, so leadership is safe.
 *
 * A member's identity is one run of a process. A restarted process joins as a new, youngest member, so votes need not
 * be persisted. If a majority is lost permanently there is no leader, and an operator must found a new membership.
 *
 *     following --all older members suspected--> claiming --majority--> leading
 *     leading --majority suspected, or a higher generation--> following
 *
 * Suspicions may be false and messages may be lost. The leader therefore resends its view periodically, a preempted
 * claim is retried, and a member that hears from no leader for a long time asks all others. A member removed by mistake
 * rejoins as the youngest. A candidate promises its own generation only once it has a majority, and claims at most once
 * per `retryMs`, so a false suspicion does not disrupt the leader.
 *
 * The class does no I/O. O(members) per message.
 */

import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import { majoritySize } from '../quorum/index.ts';
import type { EmergentLeaderEffect, EmergentLeaderInput, EmergentMessage, MemberView } from './emergent-types.ts';
import { type Election, FencingToken, type SafeLeadership } from './leadership.ts';

export interface EmergentLeaderOptions {
  readonly self: string;
  /**
   * The founding members, oldest first. All founders must pass the same list. Omit it for a member that joins later.
   */
  readonly founders?: readonly string[];
  /** How long to wait for responses before resending a claim or a view. */
  readonly retryMs: number;
}

/**
 * Intervals in multiples of `retryMs`: how often the leader resends an acknowledged view, and how long a follower waits
 * before asking for the leader, when it knows none and when it knows one.
 */
const VIEW_REPEAT_RETRIES = 10;
const NO_LEADER_RETRIES = 10;
const SILENT_LEADER_RETRIES = 30;
/** The limit on suspected and joining members. Names are never reused, so the oldest entries are safe to evict. */
const MAX_NAMES = 10_000;

type Role =
  | { readonly kind: 'following' }
  /** `outbid`: a member has promised this generation, or a higher one, to another candidate. */
  | { readonly kind: 'claiming'; readonly generation: number; readonly votes: Set<string>; outbid: boolean }
  | { readonly kind: 'leading'; readonly acks: Set<string>; committed: boolean; confirmed: boolean };

/**
 * Safe leader election in which the oldest member leads, with the votes of a majority.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/engines/src/features/lock/election.ts.
 */
export class EmergentLeader implements Election<SafeLeadership, EmergentLeaderInput, EmergentLeaderEffect> {
  readonly #self: string;
  readonly #retryMs: number;
  #view: MemberView;
  /** The highest generation promised. */
  #promised = 0;
  /** The highest generation seen. */
  #seen = 0;
  /** The earliest time for this member's next claim. It gives a candidate that this member voted for time to win. */
  #claimAt: Instant = Instant.of(Number.NEGATIVE_INFINITY);
  /** Whether this member is next in line, and is waiting for `#claimAt`. */
  #isWaitingToClaim = false;
  /** The last vote granted. There is at most one per generation. */
  #granted: { readonly generation: number; readonly to: string } | undefined;
  #role: Role = { kind: 'following' };
  #leader: string | undefined;
  #known: SafeLeadership | undefined;
  #retryAt: Instant = Instant.of(Number.NEGATIVE_INFINITY);
  #wasMember: boolean;
  readonly #suspected = new Set<string>();
  readonly #joining = new Set<string>();

  constructor(options: EmergentLeaderOptions) {
    const founders = options.founders ?? [];
    assert(
      options.retryMs > 0 && Number.isFinite(options.retryMs),
      `retryMs must be above 0 and finite, not ${options.retryMs}`,
    );
    // A duplicate would be counted twice towards a majority.
    assert(new Set(founders).size === founders.length, `founders must be distinct, not ${founders.join(', ')}`);
    this.#self = options.self;
    this.#retryMs = options.retryMs;
    this.#view = { generation: 0, version: 0, members: founders };
    this.#wasMember = founders.includes(options.self);
  }

  get view(): MemberView {
    return this.#view;
  }

  get known(): SafeLeadership | undefined {
    return this.#known;
  }

  held(_now: Instant): SafeLeadership | undefined {
    return this.#role.kind === 'leading' && this.#role.confirmed ? this.#known : undefined;
  }

  get deadline(): Instant | undefined {
    const role = this.#role;
    if (role.kind === 'following')
      return this.#isWaitingToClaim ? this.#claimAt : this.#wasMember ? this.#retryAt : undefined;
    if (role.kind === 'claiming' || !this.#isFullyAcknowledged(role.acks)) return this.#retryAt;
    return this.#view.members.length > 1
      ? Instant.add(this.#retryAt, (VIEW_REPEAT_RETRIES - 1) * this.#retryMs)
      : undefined;
  }

  /** Whether every unsuspected member has acknowledged the view. A majority commits it, but the rest still need it. */
  #isFullyAcknowledged(acks: ReadonlySet<string>): boolean {
    return this.#view.members.every((member) => acks.has(member) || this.#suspected.has(member));
  }

  step(input: EmergentLeaderInput, now: Instant, out: EmergentLeaderEffect[]): void {
    expectTime(now);
    if (this.#retryAt === Number.NEGATIVE_INFINITY) this.#retryAt = Instant.add(now, NO_LEADER_RETRIES * this.#retryMs);
    switch (input.kind) {
      case 'suspect':
        addBounded(this.#suspected, input.member);
        break;
      case 'trust':
        this.#suspected.delete(input.member);
        break;
      case 'join':
        addBounded(this.#joining, input.member);
        break;
      case 'message':
        expectNumbers(input.message);
        this.#message(input.from, input.message, now, out);
        break;
      case 'tick':
        if (!this.#isWaitingToClaim && this.deadline !== undefined && now >= this.deadline) this.#retry(now, out);
        break;
    }
    this.#act(now, out);
  }

  /** Takes the next action that the current state calls for. Runs after every input. */
  #act(now: Instant, out: EmergentLeaderEffect[]): void {
    const { members } = this.#view;
    const reachable = members.filter((member) => member === this.#self || !this.#suspected.has(member));
    const enough = reachable.length >= majoritySize(members.length);
    if (this.#role.kind === 'leading') {
      if (!enough || !members.includes(this.#self)) return this.#follow(undefined, now, out);
      return this.#change(now, out);
    }
    const hasLiveLeader =
      this.#leader !== undefined && !this.#suspected.has(this.#leader) && this.#leader !== this.#self;
    const isNextInLine = enough && !hasLiveLeader && reachable[0] === this.#self;
    this.#isWaitingToClaim = isNextInLine && this.#role.kind === 'following' && now < this.#claimAt;
    if (isNextInLine && this.#role.kind === 'following' && !this.#isWaitingToClaim) this.#claim(now, out);
    else if (!isNextInLine && this.#role.kind === 'claiming') this.#role = { kind: 'following' };
  }

  #claim(now: Instant, out: EmergentLeaderEffect[]): void {
    this.#leader = undefined;
    this.#newClaim();
    this.#retry(now, out);
    this.#count(now, out);
  }

  #newClaim(): void {
    this.#seen = Math.max(this.#seen, this.#promised) + 1;
    this.#role = { kind: 'claiming', generation: this.#seen, votes: new Set([this.#self]), outbid: false };
  }

  #retry(now: Instant, out: EmergentLeaderEffect[]): void {
    const isFollowing = this.#role.kind === 'following';
    this.#retryAt = Instant.add(now, (isFollowing ? NO_LEADER_RETRIES : 1) * this.#retryMs);
    if (!isFollowing) this.#claimAt = this.#retryAt;
    if (this.#role.kind === 'claiming' && this.#role.outbid) this.#newClaim();
    const { generation: viewGeneration, version: viewVersion } = this.#view;
    const message: EmergentMessage =
      this.#role.kind === 'claiming'
        ? { kind: 'claim', generation: this.#role.generation, viewGeneration, viewVersion }
        : isFollowing
          ? { kind: 'lost' }
          : { kind: 'view', view: this.#view };
    for (const to of this.#view.members) if (to !== this.#self) out.push({ kind: 'send', to, message });
  }

  #message(from: string, message: EmergentMessage, now: Instant, out: EmergentLeaderEffect[]): void {
    switch (message.kind) {
      case 'claim':
        return this.#claimed(from, message, now, out);
      case 'grant':
        if (this.#role.kind !== 'claiming' || message.generation !== this.#role.generation) return;
        this.#role.votes.add(from);
        return this.#count(now, out);
      case 'view':
        return this.#viewed(from, message.view, now, out);
      case 'accepted':
        if (this.#role.kind !== 'leading' || message.generation !== this.#view.generation) return;
        if (message.version === this.#view.version) this.#acknowledged(from, out);
        return;
      case 'refused':
        return this.#refused(message, now, out);
      case 'asked':
        if (this.#role.kind !== 'leading') out.push({ kind: 'send', to: from, message: { kind: 'resigned' } });
        return;
      case 'resigned':
        if (from === this.#leader) this.#leader = undefined;
        return;
      case 'lost':
        // A member that is looking for the leader is not the leader.
        if (from === this.#leader) this.#leader = undefined;
        return this.#respondToLost(from, out);
    }
  }

  #isOlder(member: string): boolean {
    const { members } = this.#view;
    const at = members.indexOf(member);
    return at >= 0 && at < members.indexOf(this.#self);
  }

  /** Responds to a member that is looking for the leader. A non-leader reports its own generation and view. */
  #respondToLost(from: string, out: EmergentLeaderEffect[]): void {
    const view = this.#view;
    if (this.#role.kind !== 'leading')
      out.push({ kind: 'send', to: from, message: { kind: 'refused', generation: this.#promised, view } });
    else if (view.members.includes(from)) out.push({ kind: 'send', to: from, message: { kind: 'view', view } });
    else if (!this.#suspected.has(from)) addBounded(this.#joining, from);
  }

  #refused(
    { generation, view }: EmergentMessage & { kind: 'refused' },
    now: Instant,
    out: EmergentLeaderEffect[],
  ): void {
    const newer = compareViews(view, this.#view) > 0;
    this.#seen = Math.max(generation, this.#seen);
    if (this.#role.kind === 'claiming' && generation >= this.#role.generation) this.#role.outbid = true;
    // Step down only if the sender has a newer view, or has promised a higher generation than this leader's.
    if (!newer && (this.#role.kind !== 'leading' || generation <= this.#promised)) return;
    // Adopt the newer view without acknowledging it. Acknowledgements go only to the leader that published a view.
    if (newer) this.#adopt(view);
    this.#follow(undefined, now, out);
  }

  #adopt(view: MemberView): void {
    this.#view = view;
    this.#wasMember ||= view.members.includes(this.#self);
    for (const member of view.members) this.#joining.delete(member);
  }

  #claimed(from: string, claim: EmergentMessage & { kind: 'claim' }, now: Instant, out: EmergentLeaderEffect[]): void {
    const refuse = (): void => {
      out.push({ kind: 'send', to: from, message: { kind: 'refused', generation: this.#promised, view: this.#view } });
    };
    const grant = (): void => {
      out.push({ kind: 'send', to: from, message: { kind: 'grant', generation: claim.generation } });
    };
    // The claim was resent because the first grant was lost.
    if (
      claim.generation === this.#promised &&
      claim.generation === this.#granted?.generation &&
      from === this.#granted.to
    )
      return grant();
    if (claim.generation <= this.#promised) return refuse();
    // Of two concurrent candidates, the younger one yields.
    if (this.#role.kind === 'claiming' && !this.#isOlder(from)) return refuse();
    // Leader stickiness: ignore the claim while the leader is not suspected. It may have stepped down, so ask it.
    if (this.#leader !== undefined && this.#leader !== from && !this.#suspected.has(this.#leader)) {
      if (this.#leader !== this.#self) out.push({ kind: 'send', to: this.#leader, message: { kind: 'asked' } });
      return;
    }
    const older = compareViews({ generation: claim.viewGeneration, version: claim.viewVersion }, this.#view) < 0;
    this.#promised = claim.generation;
    this.#claimAt = Instant.add(now, this.#retryMs);
    this.#follow(undefined, now, out);
    // Refuse a candidate with a stale view, which would count the wrong majority.
    if (older) return refuse();
    this.#granted = { generation: claim.generation, to: from };
    grant();
  }

  #count(now: Instant, out: EmergentLeaderEffect[]): void {
    if (this.#role.kind !== 'claiming') return;
    const { votes, generation } = this.#role;
    const { members } = this.#view;
    if (members.filter((member) => votes.has(member)).length < majoritySize(members.length)) return;
    this.#promised = generation;
    this.#role = { kind: 'leading', acks: new Set(), committed: false, confirmed: false };
    this.#leader = this.#self;
    // The first view of a generation changes no members. Changes may follow once it is committed.
    this.#publish(members, now, out);
  }

  #publish(members: readonly string[], now: Instant, out: EmergentLeaderEffect[]): void {
    const confirmed = this.#role.kind === 'leading' && this.#role.confirmed;
    this.#view = { generation: this.#promised, version: this.#view.version + 1, members };
    this.#role = { kind: 'leading', acks: new Set(), committed: false, confirmed };
    this.#retry(now, out);
    if (members.includes(this.#self)) this.#acknowledged(this.#self, out);
  }

  #acknowledged(from: string, out: EmergentLeaderEffect[]): void {
    if (this.#role.kind !== 'leading') return;
    const { acks } = this.#role;
    const { members, generation } = this.#view;
    acks.add(from);
    if (members.filter((member) => acks.has(member)).length < majoritySize(members.length)) return;
    this.#role.committed = true;
    if (this.#role.confirmed) return;
    this.#role.confirmed = true;
    this.#known = { safety: 'safe', leader: this.#self, token: FencingToken.of(generation) };
    out.push({ kind: 'leader', leadership: this.#known });
  }

  #change(now: Instant, out: EmergentLeaderEffect[]): void {
    if (this.#role.kind !== 'leading' || !this.#role.committed) return;
    const { members } = this.#view;
    for (const member of this.#joining) {
      this.#joining.delete(member);
      if (!members.includes(member)) return this.#publish([...members, member], now, out);
    }
    const gone = members.find((member) => this.#suspected.has(member) && member !== this.#self);
    if (gone !== undefined)
      this.#publish(
        members.filter((member) => member !== gone),
        now,
        out,
      );
  }

  #viewed(from: string, view: MemberView, now: Instant, out: EmergentLeaderEffect[]): void {
    if (view.generation < this.#promised) {
      out.push({ kind: 'send', to: from, message: { kind: 'refused', generation: this.#promised, view: this.#view } });
      return;
    }
    this.#promised = view.generation;
    if (compareViews(view, this.#view) > 0) this.#adopt(view);
    this.#follow(from, now, out);
    const { generation, version } = this.#view;
    out.push({ kind: 'send', to: from, message: { kind: 'accepted', generation, version } });
  }

  #follow(leader: string | undefined, now: Instant, out: EmergentLeaderEffect[]): void {
    const mine = this.held(now);
    this.#role = { kind: 'following' };
    this.#retryAt = Instant.add(
      now,
      (leader === undefined ? NO_LEADER_RETRIES : SILENT_LEADER_RETRIES) * this.#retryMs,
    );
    this.#leader = leader;
    if (mine !== undefined) out.push({ kind: 'lost', leadership: mine });
    if (leader === undefined) {
      if (mine !== undefined) this.#known = undefined;
      return;
    }
    if (this.#known?.token === this.#promised) return;
    this.#known = { safety: 'safe', leader, token: FencingToken.of(this.#promised) };
    out.push({ kind: 'leader', leadership: this.#known });
  }
}

function compareViews(a: Omit<MemberView, 'members'>, b: Omit<MemberView, 'members'>): number {
  return a.generation - b.generation || a.version - b.version;
}

/** Validates a message's numbers. A generation of NaN or infinity could never be exceeded by a later claim. */
function expectNumbers(message: EmergentMessage): void {
  const isSafe = Number.isSafeInteger;
  if ('generation' in message) assert(isSafe(message.generation), 'generation must be a safe integer');
  if ('view' in message)
    assert(
      isSafe(message.view.generation) && isSafe(message.view.version),
      'generation and version must be safe integers',
    );
  if (message.kind === 'claim')
    assert(
      isSafe(message.viewGeneration) && isSafe(message.viewVersion),
      'viewGeneration and viewVersion of a claim must be safe integers',
    );
}

function addBounded(names: Set<string>, name: string): void {
  names.add(name);
  if (names.size <= MAX_NAMES) return;
  for (const oldest of names) {
    names.delete(oldest);
    return;
  }
}
