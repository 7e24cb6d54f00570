/**
 * What a process has kept under the name that it had, it keeps under the one that it has.
 *
 * Another one may have that name by now. It gets the data by `hand-over.ts`, but counts only once it has heard the other owners. Where one of these has changed its name too, or is
 * missing and too few are left, this process takes its place back; and if the other has kept the partition too, it does the same in turn.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { keyOf, majority, type Place } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { Holdings } from '../replicas/holdings.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';

/** In which others notice that nobody is there any more under the name that this process had. Who answers to it later is somebody else. */
const RENAMING_MS = 30_000;

interface AddressChangeOptions {
  readonly env: Pick<Env, 'clock'>;
  readonly ring: Ring;
  readonly rpc: Pick<PartitionRpc, 'self'>;
  readonly holdings: Holdings;
}

export interface Others {
  readonly present: ReadonlySet<string>;
  /** For how long one is waited for that others cannot do without. */
  readonly giveUpMs: number;
  /** It is there, and has what it is to keep. */
  isWhole(name: string): boolean;
}

/** What its disk says. */
export interface Past {
  readonly keepers: ReadonlySet<string>;
  /** The places that it kept. */
  readonly kept: ReadonlySet<string>;
}

export class AddressChange {
  readonly #options: AddressChangeOptions;
  readonly #formerly: string;
  readonly #past: Past;
  /** Under that name, when it came back. */
  readonly #kept: ReadonlySet<string>;
  readonly #until: Instant;
  /** It has begun, and a core has not committed all of it yet. */
  #isUnderWay = false;
  #wasVacant = false;
  /** Somebody has come under that name after this process had given it up. */
  #isTaken = false;

  constructor(options: AddressChangeOptions, formerly: string, past: Past) {
    this.#options = options;
    this.#formerly = formerly;
    this.#past = past;
    this.#kept = new Set(options.ring.heldBy(formerly).map(keyOf));
    this.#until = Instant.add(options.env.clock.monotonic(), RENAMING_MS);
  }

  get isExpired(): boolean {
    return !this.#isUnderWay && this.#options.env.clock.monotonic() >= this.#until;
  }

  /** Again and again: of owners that change a placement at once only one has its way. */
  look(others: Others): void {
    if (this.isExpired) return;
    const { ring, rpc } = this.#options;
    const formerly = this.#formerly;
    const isThere = others.present.has(formerly);
    this.#isTaken ||= isThere && this.#wasVacant;
    this.#wasVacant ||= !isThere;
    const isVacant = !isThere && !this.#isTaken;
    const isDue = (place: Place): boolean =>
      isVacant ? this.#kept.has(keyOf(place)) && !this.#hasInherited(place) : this.#isNeeded(place, others);
    const renamed = (names: readonly string[]): readonly string[] => [
      ...new Set(names.map((name) => (name === formerly ? rpc.self : name))),
    ];
    for (const place of ring.heldBy(formerly).filter(isDue)) {
      const { owners, next } = ring.at(place)!;
      ring.change(place, { owners: renamed(owners), next: renamed(next) });
    }
    this.#isUnderWay = ring.heldBy(formerly).some(isDue);
    const isListed = ring.keepers.some(({ name }) => name === formerly);
    if (isVacant && isListed && ring.heldBy(formerly).length === 0) ring.leave(formerly);
  }

  /** Both names are those of owners: were they made one, it would be taken for all who have a copy. */
  #hasInherited(place: Place): boolean {
    const { ring, rpc } = this.#options;
    return this.#past.keepers.has(rpc.self) && ring.at(place)!.owners.includes(rpc.self);
  }

  #isNeeded(place: Place, { present, isWhole }: Others): boolean {
    const { ring, rpc, holdings } = this.#options;
    const { owners } = ring.at(place)!;
    const enough = majority(place.replicas);
    const hasIt = this.#past.kept.has(keyOf(place)) && (holdings.at(place)?.level ?? 0) >= enough;
    if (!hasIt || owners.includes(rpc.self)) return false;
    const missing = owners.filter((owner) => !present.has(owner));
    const isFreed = (owner: string): boolean => missing.includes(ring.statusOf(owner).was!);
    const isSure = (owner: string): boolean => isWhole(owner) && ring.statusOf(owner).was === undefined;
    return owners.some(isFreed) || (missing.length > 0 && owners.filter(isSure).length < enough);
  }
}
