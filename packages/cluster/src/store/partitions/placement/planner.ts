/**
 * Decides who keeps which partitions. Of those who take part one does it, that of the least name. Unless it sees more than half of those who keep something, it changes only
 * partitions of which it sees most owners: so the two sides of a cut do not each make a plan for the same. Should two plan all the same, the later placement counts, and no data is lost: who has what is not its own gives it to the owners.
 * Where there is a core, it lets only one of them have its way.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { Members } from '../../../membership/index.ts';
import type { Replicator } from '../../replication/replicator.ts';
import type { RestartRecovery } from '../lifecycle/restart-recovery.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';
import { CrashLoops } from './crash-loops.ts';
import { majority } from './placement.ts';
import { type PlanRequest, planStep, targetOf } from './plan.ts';
import type { Ring } from './ring.ts';

const LOOK_MS = 1000;
/** While something waits to be placed for the first time, for this process to take part, or for one that goes to be rid of its share. */
const FIRST_LOOK_MS = 100;
/** Nothing is placed while processes come and go. */
const CALM_MS = 500;
/** Until then nobody need be asked for the first partitions: most often all use the same. */
const FIRST_PLAN_MS = 3000;
/** Until others take the place of one that said that it goes: it may be back at once. */
const LEFT_MS = 5000;
/** Longer than one lives that crashes again and again. Not for good: nothing moves without most owners. */
const PASSED_OVER_MS = 10_000;
/** So many times as long as until others take its place one is waited for that others cannot do without. */
const GIVE_UP = 10;

export interface PlannerOptions {
  readonly env: Env;
  readonly ring: Ring;
  readonly members: Members;
  readonly replicator: Replicator;
  readonly recovery: RestartRecovery;
  readonly rpc: Pick<PartitionRpc, 'isUp'>;
  /** How long a process must be away until others take its place. */
  readonly replaceMs?: number | undefined;
}

export class Planner implements Disposable {
  readonly #options: PlannerOptions;
  readonly #used: Set<number> = new Set();
  /** Since when those have not been there. */
  readonly #away: Map<string, Instant> = new Map();
  /** Owners that could not be reached while another one goes. Until then they count as gone; those that keep crashing also when they are back. */
  readonly #passedOver: Map<string, Instant> = new Map();
  readonly #crashLoops: CrashLoops;
  #seen = '';
  /** Who was named in the last warning, while anybody is given up. */
  #warnedOf = '';
  /** What the last plan was made from. */
  #planned = '';
  #calmSince: Instant;
  /** All that others knew when this process came is known here. */
  #isInformed = false;
  #timer: Disposable | undefined;
  #isClosed = false;
  #isLeaving = false;

  constructor(options: PlannerOptions) {
    this.#options = options;
    const { env, members } = options;
    this.#calmSince = env.clock.monotonic();
    this.#crashLoops = new CrashLoops(env, members);
    members.onChange(({ member, state }) => {
      if (state.rank !== 'left') return;
      this.#away.set(member, Instant.add(env.clock.monotonic(), Math.min(0, LEFT_MS - this.#replaceMs)));
    });
    if (options.recovery.isReturning) this.#later();
  }

  get #replaceMs(): number {
    return this.#options.replaceMs ?? 60_000;
  }

  use(replicas: number): void {
    if (this.#used.has(replicas)) return;
    this.#used.add(replicas);
    this.#later();
  }

  /** Takes part, though no store is in use here. */
  begin(): void {
    if (this.#timer === undefined) this.#later();
  }

  /** Takes no part any more: others get what this process keeps. */
  leave(): void {
    this.#isLeaving = true;
    this.#sayLeaving();
  }

  /** Not while it is blank, which is known only of those who take part: it would count as knowing, and an owner that is away would be passed over. */
  #sayLeaving(): void {
    const { ring, members, recovery } = this.#options;
    if (!recovery.isBlank) ring.leave(members.self);
  }

  get #isKeeper(): boolean {
    const { ring, members } = this.#options;
    return ring.keepers.some(({ name }) => name === members.self);
  }

  /** This process takes part, and has not got its share: it has just come back, or is to keep more than it does. */
  get isCatchingUp(): boolean {
    const { ring, members, recovery } = this.#options;
    const { self } = members;
    if (this.#timer === undefined || this.#isLeaving || this.#isClosed || ring.replicas.length === 0) return false;
    if (!this.#isKeeper || recovery.isReturning || recovery.isBlank) return true;
    const fit = this.#fit(this.#gone);
    return ring.replicas.some((replicas) => {
      const current = ring.all(replicas);
      const target = targetOf({ replicas, members: fit, current });
      return current.some((placed, at) => placed?.owners.includes(self) === false && target[at]!.includes(self));
    });
  }

  /** Takes part again. */
  stay(): void {
    this.#isLeaving = false;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #later(): void {
    const { env, recovery } = this.#options;
    if (this.#isClosed) return;
    const isWell = this.#unplaced.length === 0 && !recovery.isReturning && !this.#isAwaited;
    const at = Instant.add(env.clock.monotonic(), isWell ? LOOK_MS : FIRST_LOOK_MS);
    this.#timer?.[Symbol.dispose]();
    this.#timer = env.timers.at(at, () => void this.#look());
  }

  get #unplaced(): number[] {
    return [...this.#used].filter((replicas) => this.#options.ring.at({ replicas, partition: 0 }) === undefined);
  }

  /** Somebody who is there waits for the next step: he keeps something and takes no part, or this process takes none yet. */
  get #isAwaited(): boolean {
    return this.#isKeeper ? this.#isLeaving || this.#isAnyGoing : !this.#isLeaving;
  }

  get #isAnyGoing(): boolean {
    const { ring, members } = this.#options;
    const keepers = new Set(ring.keepers.map(({ name }) => name));
    const isGoing = (owner: string): boolean => !keepers.has(owner) && members.others.has(owner);
    return [...ring.named('owners')].some(isGoing);
  }

  async #look(): Promise<void> {
    const { ring, members, recovery, replicator } = this.#options;
    const { self } = members;
    if (!this.#isInformed) this.#isInformed = await replicator.compareWithAll();
    if (this.#isClosed) return;
    const present = new Set([self, ...members.others]);
    this.#watch(present);
    this.#passOver();
    // What an earlier run of this process has said may arrive only now.
    if (this.#isLeaving && this.#isKeeper) this.#sayLeaving();
    if (!this.#isLeaving || this.#isKeeper)
      await recovery.look(this.#awaited(present), {
        present,
        giveUpMs: GIVE_UP * this.#replaceMs,
        isWhole: (name) => this.isWhole(name),
      });
    if (this.#isClosed) return;
    for (const name of this.#passedOver.keys()) present.delete(name);
    if (this.#isInformed && this.#isCalm(present)) {
      if (this.#planning(present) === self) this.#plan(present);
      else if (ring.replicas.length > 0 || this.#isCalm(present, FIRST_PLAN_MS)) ring.want(this.#unplaced);
    }
    this.#later();
  }

  /** One that has crashed counts as there for some seconds, or for ever when it is started again and again. */
  #planning(present: ReadonlySet<string>): string | undefined {
    const { ring, rpc } = this.#options;
    const isWaitedFor = (name: string): boolean => rpc.isUp(name) || !(this.#crashLoops.has(name) || this.#isAnyGoing);
    const names = ring.keepers.map(({ name }) => name).sort();
    return names.find((name) => present.has(name) && isWaitedFor(name));
  }

  /** Who has come when others kept all, and has not got anything yet. */
  get #newcomers(): Set<string> {
    const { ring } = this.#options;
    const having = new Set([...ring.named('owners'), ...ring.contested.flatMap((place) => ring.earlier(place))]);
    return new Set(having.size === 0 ? [] : ring.keepers.flatMap(({ name }) => (having.has(name) ? [] : [name])));
  }

  /** Who takes part, and is not given up. Nobody waits for one that was gone again before it had anything. */
  #awaited(present: ReadonlySet<string>): string[] {
    const { ring, rpc } = this.#options;
    const [givenUp, newcomers] = [this.#awayFor(GIVE_UP), this.#newcomers];
    const isAwaited = (name: string): boolean =>
      !givenUp.has(name) && (!newcomers.has(name) || (present.has(name) && rpc.isUp(name)));
    return ring.keepers.map(({ name }) => name).filter(isAwaited);
  }

  get #gone(): Set<string> {
    return new Set([...this.#awayFor(1), ...this.#passedOver.keys()]);
  }

  /** Who is to keep something. */
  #fit(gone: ReadonlySet<string>): PlanRequest['members'] {
    const { ring, rpc } = this.#options;
    const newcomers = this.#newcomers;
    const former = new Set(ring.keepers.map(({ name }) => ring.statusOf(name).was));
    const isVacated = (name: string): boolean => former.has(name) && !rpc.isUp(name) && !ring.named('owners').has(name);
    const isUnfit = (name: string): boolean =>
      isVacated(name) || (newcomers.has(name) && (!rpc.isUp(name) || this.#crashLoops.has(name)));
    return ring.keepers
      .filter(({ name }) => !gone.has(name) && !isUnfit(name))
      .map(({ name, ...about }) => ({ id: name, ...about }));
  }

  #plan(present: ReadonlySet<string>): void {
    const { ring } = this.#options;
    const [gone, givenUp] = [this.#gone, this.#awayFor(GIVE_UP)];
    const awaited = this.#awaited(present);
    const isMinority = awaited.filter((name) => present.has(name)).length < majority(awaited.length);
    if (isMinority && ring.replicas.length === 0) return;
    const members = this.#fit(gone);
    const blank = new Set(ring.keepers.flatMap(({ name }) => (this.isWhole(name) ? [] : [name])));
    const wanted = ring.keepers.flatMap(({ name }) => ring.statusOf(name).wants ?? []);
    const asked = new Set([...this.#used, ...ring.replicas, ...wanted]);
    const from = JSON.stringify([
      [...asked],
      members,
      [...gone],
      [...givenUp],
      [...blank],
      [...present].sort(),
      isMinority,
      ring.version,
      ring.hasCore,
      ring.contested.length,
    ]);
    if (from === this.#planned) return;
    for (const replicas of asked) {
      const current = ring.all(replicas);
      // What was decided before there was a core is committed as it is, unless it changes anyway.
      if (ring.hasCore && !isMinority)
        for (const [partition, placement] of current.entries())
          if (placement?.isCommitted === false) ring.change({ replicas, partition }, placement);
      const steps = planStep({ replicas, members, gone, givenUp, present, blank, isMinority, current });
      for (const [partition, to] of steps) ring.change({ replicas, partition }, to);
      this.#warnOfLoss(
        steps.map(([partition]) => current[partition]?.owners ?? []),
        givenUp,
      );
    }
    // Who is gone counts among those who take part for as long as it may have something.
    const earlier = new Set(ring.contested.flatMap((place) => ring.earlier(place)));
    for (const name of this.#awayFor(1))
      if (givenUp.has(name) || (ring.heldBy(name).length === 0 && !earlier.has(name))) ring.leave(name);
    this.#planned = ring.isProposing ? '' : from;
  }

  /** `changed`: the owners so far of each partition that gets others. */
  #warnOfLoss(changed: readonly (readonly string[])[], givenUp: ReadonlySet<string>): void {
    const missing = changed.map((owners) => owners.filter((owner) => givenUp.has(owner)));
    const lost = missing.filter(({ length }, at) => length >= majority(changed[at]!.length));
    const away = [...new Set(lost.flat())].sort().join();
    if (givenUp.size === 0) this.#warnedOf = '';
    if (away === '' || away === this.#warnedOf) return;
    this.#warnedOf = away;
    this.#options.env.log.warn(
      'partitions were reassigned without a majority of their replicas, which have been unreachable for too long: until those return, reads may miss their data, and deletions do not reach them',
      { partitions: lost.length, away },
    );
  }

  /** It is there, and has said in this run that it has what it is to keep. */
  isWhole(name: string): boolean {
    const { ring, members } = this.#options;
    const { whole } = ring.statusOf(name);
    return whole !== undefined && members.isThere(name, whole);
  }

  #watch(present: ReadonlySet<string>): void {
    const { env, ring } = this.#options;
    const now = env.clock.monotonic();
    const known = new Set([...ring.keepers.map(({ name }) => name), ...ring.named('writers')]);
    for (const name of known)
      if (present.has(name)) this.#away.delete(name);
      else if (!this.#away.has(name)) this.#away.set(name, now);
    for (const name of this.#away.keys()) if (!known.has(name)) this.#away.delete(name);
  }

  /** No move ends while an owner is away, and who goes cannot wait: with him a second one would be missing. */
  #passOver(): void {
    const { env, ring, rpc } = this.#options;
    if (!this.#isAnyGoing) return this.#passedOver.clear();
    const now = env.clock.monotonic();
    // One that is back takes itself for the one who plans, if its name is the least, and would undo each step of another.
    const isBack = (name: string): boolean => rpc.isUp(name) && !this.#crashLoops.has(name);
    for (const [name, until] of this.#passedOver) if (now >= until || isBack(name)) this.#passedOver.delete(name);
    for (const { name } of ring.keepers)
      if (!rpc.isUp(name) && ring.heldBy(name).length > 0) this.#passedOver.set(name, Instant.add(now, PASSED_OVER_MS));
  }

  #awayFor(times: number): Set<string> {
    const now = this.#options.env.clock.monotonic();
    return new Set(
      [...this.#away].flatMap(([name, since]) => (now >= Instant.add(since, this.#replaceMs * times) ? [name] : [])),
    );
  }

  #isCalm(present: ReadonlySet<string>, forMs: number = CALM_MS): boolean {
    const { env } = this.#options;
    const now = env.clock.monotonic();
    const seen = [...present].sort().join();
    if (seen !== this.#seen) {
      this.#seen = seen;
      this.#calmSince = now;
    }
    return now >= Instant.add(this.#calmSince, forMs);
  }
}
