/** This node's copy of one partition, and how complete it is known to be. */
import type { Share, Shares } from '../../disk/shares.ts';
import type { KindName, States } from '../../records/kinds.ts';
import type { Records, Update } from '../../records/records.ts';
import { ActorIds } from '../../tombstones/tombstones.ts';
import type { Place, Placement } from '../placement/placement.ts';

/** The level of a copy that has been synchronized with all other owners, and so has every acknowledged write. */
export const WHOLE = 250;

/** The completed synchronizations with one peer under the current placement, and the peer's level at the last one. */
interface Met {
  readonly level: number;
  times: number;
}

export class Holding {
  readonly place: Place;
  /** A new actor ID for each copy, so that a new write is never mistaken for one from an earlier copy. */
  readonly #actor: string;
  readonly #writers: ActorIds;
  readonly records: Records;
  /** Increases with each change. */
  version = 0;
  /** See `lifecycle/inherited-partitions.ts`. */
  isInherited = false;
  readonly #shares: Shares;
  readonly #hadData: () => boolean;
  #level = 0;
  /** The level that is recorded on disk. */
  #keptLevel: number;
  #mark = -1;
  readonly #met: Map<string, Met> = new Map();

  constructor({ place, records, level }: Share, actor: string, shares: Shares, hadData: () => boolean) {
    this.#hadData = hadData;
    this.place = place;
    this.#actor = actor;
    this.#writers = new ActorIds(actor);
    this.records = records;
    this.#shares = shares;
    this.#keptLevel = level;
  }

  /**
   * The largest read quorum in which this copy may count. It starts at 0, because the node may have lost writes that it
   * acknowledged. After it has synchronized with n peers of level n, any write that it still lacks is on a replica that
   * a read of n owners includes.
   */
  get level(): number {
    return this.#level;
  }

  /** Whether the disk records this copy as complete. */
  get wasWhole(): boolean {
    return this.#keptLevel === WHOLE;
  }

  /**
   * Returns the actor ID for a write. Records of `expiring` values are shared by many keys and never dropped, so they
   * need no per-key ID.
   */
  writerOf<K extends KindName>(kind: K, state: States[K]): string {
    return kind === 'cells' ? this.#actor : this.#writers.of(kind, state);
  }

  /** Restores the level from the disk, which has been verified as current. */
  recall(): void {
    this.#rise(this.#keptLevel);
  }

  /** Discards the level on the disk, which is outdated and may lack acknowledged writes. */
  forget(): void {
    this.#keptLevel = this.#level;
    this.#shares.setLevel(this.place, this.#level);
  }

  receive(change: Update): boolean {
    const isNew = this.records.receive(change);
    if (isNew) this.version += 1;
    return isNew;
  }

  /** Records that everything `member` had has arrived here. `level` is that of its copy. */
  meet(member: string, level: number, placement: Placement, self: string): void {
    this.#renew(placement);
    const times = (this.#met.get(member)?.times ?? 0) + 1;
    this.#met.set(member, { level, times });
    this.rise(placement, self);
  }

  /** The number of synchronizations with a peer under this placement. */
  timesMet(member: string, placement: Placement): number {
    this.#renew(placement);
    return this.#met.get(member)?.times ?? 0;
  }

  /** Like `rise`, but first discards what was learned under another placement. */
  reassess(placement: Placement, self: string): void {
    this.#renew(placement);
    this.rise(placement, self);
  }

  rise({ owners }: Placement, self: string): void {
    if (this.#level === WHOLE) return;
    const others = owners.filter((owner) => owner !== self);
    // If all owners have lost their data, the partition is not empty but unavailable.
    const isLost = (): boolean =>
      this.#keptLevel === 0 && others.every((owner) => this.#met.get(owner)!.level === 0) && this.#hadData();
    if (!this.isInherited && others.every((owner) => this.#met.has(owner)) && !isLost()) this.#rise(WHOLE);
    const isHeard = (level: number): boolean =>
      others.filter((owner) => (this.#met.get(owner)?.level ?? 0) >= level).length >= level;
    while (this.#level < others.length && isHeard(this.#level + 1)) this.#rise(this.#level + 1);
  }

  #rise(level: number): void {
    this.#level = Math.max(this.#level, level);
    if (this.#level <= this.#keptLevel) return;
    this.#keptLevel = this.#level;
    this.#shares.setLevel(this.place, this.#level);
  }

  #renew({ mark }: Placement): void {
    if (mark === this.#mark) return;
    this.#mark = mark;
    this.#met.clear();
  }
}
