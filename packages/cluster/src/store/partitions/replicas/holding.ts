/** What this process has of one partition, and how much it knows about what the others have of it. */
import type { Share, Shares } from '../../disk/shares.ts';
import type { KindName, States } from '../../records/kinds.ts';
import type { Records, Update } from '../../records/records.ts';
import { ActorIds } from '../../tombstones/tombstones.ts';
import type { Place, Placement } from '../placement/placement.ts';

/** That of one that has heard all others, or has never been without what they have. */
export const WHOLE = 250;

/** What another one had is here too, since the placement came about that this was learned under. */
interface Met {
  readonly level: number;
  times: number;
}

export class Holding {
  readonly place: Place;
  /** Who writes here: another one whenever a process begins to hold a partition, so that nobody takes a new write for one that was seen. */
  readonly #actor: string;
  readonly #writers: ActorIds;
  readonly records: Records;
  /** Grows with each change. */
  version = 0;
  /** See `inherited.ts`. */
  isInherited = false;
  readonly #shares: Shares;
  readonly #hadData: () => boolean;
  #level = 0;
  /** What the disk says of the level. */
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
   * Reads that hear so many owners may count this one. A process that has just come has nothing, whatever it had acknowledged before; what the others that it has heard
   * since do not have either can only be with those that such a read hears as well.
   */
  get level(): number {
    return this.#level;
  }

  /** By its disk. */
  get wasWhole(): boolean {
    return this.#keptLevel === WHOLE;
  }

  /** The name under which a key is written here. Records of `expiring` values are shared by many keys, and stay. */
  writerOf<K extends KindName>(kind: K, state: States[K]): string {
    return kind === 'cells' ? this.#actor : this.#writers.of(kind, state);
  }

  /** It is as it was when this process stopped. */
  recall(): void {
    this.#rise(this.#keptLevel);
  }

  /** It may be without what this process had acknowledged. */
  forget(): void {
    this.#keptLevel = this.#level;
    this.#shares.setLevel(this.place, this.#level);
  }

  receive(change: Update): boolean {
    const isNew = this.records.receive(change);
    if (isNew) this.version += 1;
    return isNew;
  }

  /** All that `member` had is here now. `level` is its own. */
  meet(member: string, level: number, placement: Placement, self: string): void {
    this.#renew(placement);
    const times = (this.#met.get(member)?.times ?? 0) + 1;
    this.#met.set(member, { level, times });
    this.rise(placement, self);
  }

  /** How often that one has been heard since this placement came about. */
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
