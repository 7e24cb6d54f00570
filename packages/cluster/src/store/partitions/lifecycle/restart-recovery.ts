/**
 * A process that starts again with what it had on its disk. Nothing on a disk tells whether it is an old copy of itself, or who keeps a partition by now; so what it says counts once this
 * process has heard more than half of those who take part. They know its last run, as it tells them while it runs: one that the disk does not know of means that the disk is older, and that
 * this process has forgotten something.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { Run, Shares } from '../../disk/shares.ts';
import type { Replicator } from '../../replication/replicator.ts';
import { keyOf, majority, type Place } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { Holdings } from '../replicas/holdings.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';
import { AddressChange, type Others, type Past } from './address-change.ts';
import { InheritedPartitions } from './inherited-partitions.ts';

export interface RestartRecoveryOptions {
  readonly env: Pick<Env, 'clock'>;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly holdings: Holdings;
  readonly shares: Shares;
  readonly replicator: Replicator;
  /** Another one for each run of a process. */
  readonly actor: string;
  /** The number of this run as a member. */
  readonly epoch: () => number;
  readonly zone?: string | undefined;
}

/** A copy of a disk passes for the disk when its process has run on for less than this. */
const MARK_MS = 5000;

export class RestartRecovery {
  readonly #options: RestartRecoveryOptions;
  /** Undefined when this process has nothing on its disk. */
  readonly #lastRun: Run | undefined;
  /** What others knew of it then, as far as the disk can tell. */
  readonly #lastToldId: string | undefined;
  readonly #past: Past;
  readonly #inherited: InheritedPartitions | undefined;
  /** Once it is back, under another name. */
  #addressChange: AddressChange | undefined;
  /** See `NodeStatus.before`. */
  #before: string | undefined;
  #isBack: boolean;
  #marks = 0;
  #markAt: Instant = Instant.of(Number.NEGATIVE_INFINITY);
  #markedVersion = -1;

  constructor(options: RestartRecoveryOptions) {
    this.#options = options;
    const { ring, shares } = options;
    this.#lastRun = shares.run;
    this.#lastToldId = this.#lastRun && ring.statusOf(this.#lastRun.name).run;
    this.#isBack = this.#lastRun === undefined;
    const kept = this.#lastRun && ring.heldBy(this.#lastRun.name).map(keyOf);
    this.#past = { keepers: new Set(ring.keepers.map(({ name }) => name)), kept: new Set(kept) };
    this.#inherited = this.#lastRun && new InheritedPartitions(options, this.#was !== undefined);
    if (this.#was !== undefined) ring.noteRenamed(options.rpc.self, this.#was);
  }

  /** Whether there is something on the disk that others may need, and that does not count yet. */
  get isReturning(): boolean {
    return !this.#isBack;
  }

  /** Whether it is an owner of something that it may have forgotten, and has not caught up. */
  get isBlank(): boolean {
    const isWhole = (place: Place): boolean =>
      (this.#options.holdings.at(place)?.level ?? 0) >= majority(place.replicas);
    return !this.#kept.every(isWhole);
  }

  get #kept(): Place[] {
    const { ring, rpc } = this.#options;
    return ring.heldBy(rpc.self).filter((place) => ring.at(place)!.owners.includes(rpc.self));
  }

  /** Takes part, and says what the others must know of this process. `awaited`: who takes part, and is not given up. */
  async look(awaited: readonly string[], others: Others): Promise<void> {
    const { ring, rpc, zone, shares } = this.#options;
    const { self } = rpc;
    if (!ring.keepers.some(({ name }) => name === self)) ring.join({ name: self, zone, was: this.#was });
    if (!this.#isBack) await this.#comeBack(awaited);
    void this.#inherited?.look(awaited, others.giveUpMs);
    this.#vouch();
    if (!this.#isBack || !shares.isKept) return;
    this.#addressChange?.look(others);
    if (this.#before !== undefined && this.#addressChange?.isExpired) {
      this.#before = undefined;
      ring.say({ before: undefined });
    }
    await this.#mark();
  }

  /** Until it has said so, it does not count for those who are away: it may have come back with nothing. */
  #vouch(): void {
    const { ring, rpc, zone, epoch } = this.#options;
    const [name, whole] = [rpc.self, epoch()];
    if (ring.statusOf(name).whole === whole || !ring.keepers.some((keeper) => keeper.name === name)) return;
    if (this.#kept.length > 0 && !this.isBlank) ring.join({ ...ring.statusOf(name), name, zone, whole });
  }

  /** Another name that it had; undefined when it has kept its name. */
  get #was(): string | undefined {
    const name = this.#lastRun?.name;
    return name === this.#options.rpc.self ? undefined : name;
  }

  async #comeBack(awaited: readonly string[]): Promise<void> {
    const { ring, rpc, replicator, holdings } = this.#options;
    if (!this.#areMostThere(awaited) || !(await replicator.compareWithAll())) return;
    const { name, id } = this.#lastRun!;
    const { run, before = run } = ring.statusOf(name);
    const toldId = this.#was === undefined || run === id || run === this.#lastToldId ? run : before;
    const isOld = toldId !== id && toldId !== this.#lastToldId;
    for (const holding of holdings)
      if (isOld) holding.forget();
      else holding.recall();
    this.#isBack = true;
    if (this.#was === undefined) return;
    this.#addressChange = new AddressChange(this.#options, this.#was, this.#past);
    this.#before = ring.statusOf(rpc.self).run;
  }

  #areMostThere(awaited: readonly string[]): boolean {
    const { ring, rpc } = this.#options;
    const up = ring.keepers.map(({ name }) => name).filter((name) => rpc.isUp(name));
    const names = up.flatMap((name) => [name, ring.statusOf(name).was]);
    if (awaited.filter((name) => names.includes(name)).length >= majority(awaited.length)) return true;
    // Who has got the name of another has not said yet which one it had: so processes are counted, each once.
    const there = up.filter((name) => awaited.includes(name));
    const twice = there.filter((name) => !this.#past.keepers.has(name) && awaited.includes(ring.statusOf(name).was!));
    return there.length >= majority(awaited.length - twice.length);
  }

  /** All know from now on that there has been this run; and how far it has come, more or less. On the disk it is before anybody knows. */
  async #mark(): Promise<void> {
    const { env, ring, rpc, holdings, shares, actor, zone } = this.#options;
    const now = env.clock.monotonic();
    const version = [...holdings].reduce((sum, holding) => sum + holding.version, 0);
    if (now < Instant.add(this.#markAt, MARK_MS) || version === this.#markedVersion) return;
    this.#markAt = now;
    this.#markedVersion = version;
    const run = { name: rpc.self, id: `${actor}.${this.#marks++}` };
    shares.begin(run);
    const isWritten = (await holdings.written()) !== false;
    // It may have been drained meanwhile.
    const isKeeper = ring.keepers.some(({ name }) => name === run.name);
    if (isWritten && isKeeper)
      ring.join({
        ...ring.statusOf(run.name),
        name: run.name,
        zone,
        was: this.#was,
        run: run.id,
        before: this.#before,
      });
  }
}
