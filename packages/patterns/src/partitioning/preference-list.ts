/**
 * Preference lists: chooses the `count` candidates that hold a key's replicas. Earlier candidates are preferred, but
 * replicas are spread over zones as evenly as possible. No zone gets two more than another zone that still has
 * candidates. DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", SOSP 2007, sections 4.3 and 6.4.
 */

/** An iterator over distinct candidate indexes in order of preference. `next` returns −1 at the end. */
export interface CandidateWalk {
  next(): number;
}

/** Chooses replicas across zones, given each candidate's zone. Create it once and reuse it for all keys. */
export class ZoneSpread {
  readonly #zoneOf: Int32Array;
  readonly #zones: number;
  /** Entry p − 1 is the number of zones with at least p candidates, which is the number chosen in round p. */
  readonly #zonesWith: number[] = [];

  constructor(zones: readonly (string | undefined)[]) {
    const names = [...new Set(zones)];
    const sizes = names.map(() => 0);
    const numbers = new Map(names.map((name, number) => [name, number]));
    this.#zones = names.length;
    this.#zoneOf = Int32Array.from(zones, (zone) => numbers.get(zone)!);
    for (const zone of this.#zoneOf) {
      sizes[zone]! += 1;
      this.#zonesWith[sizes[zone]! - 1] = (this.#zonesWith[sizes[zone]! - 1] ?? 0) + 1;
    }
  }

  /**
   * Returns up to `count` candidates. The first candidate (the owner) stays first, and candidates from unused zones
   * precede those from used ones. It reads no more of `walk` than necessary. O(candidates read · rounds).
   */
  pick(walk: CandidateWalk, count: number): number[] {
    const chosen: number[] = [];
    const used = new Uint32Array(this.#zones);
    let passedOver: number[] = [];
    for (let round = 1; chosen.length < count && round <= this.#zonesWith.length; round++) {
      const left: number[] = [];
      const goal = Math.min(count, chosen.length + this.#zonesWith[round - 1]!);
      for (const candidate of passedOver) this.#take(candidate, round, goal, used, chosen, left);
      while (chosen.length < goal) {
        const candidate = walk.next();
        if (candidate < 0) break;
        this.#take(candidate, round, goal, used, chosen, left);
      }
      passedOver = left;
    }
    return chosen;
  }

  #take(candidate: number, round: number, goal: number, used: Uint32Array, chosen: number[], left: number[]): void {
    const zone = this.#zoneOf[candidate]!;
    if (chosen.length < goal && used[zone]! < round) {
      used[zone]! += 1;
      chosen.push(candidate);
    } else left.push(candidate);
  }
}

/**
 * Returns the same candidates as {@link ZoneSpread.pick}, in the order of `walk`. Unlike the order in which they were
 * picked, that order does not depend on which other candidates exist.
 */
export function pickInWalkOrder(zones: ZoneSpread, walk: CandidateWalk, count: number): number[] {
  const visited: number[] = [];
  const next = (): number => {
    const candidate = walk.next();
    visited.push(candidate);
    return candidate;
  };
  const chosen = zones.pick({ next }, count);
  if (chosen.every((candidate, at) => candidate === visited[at])) return chosen;
  const isChosen = new Set(chosen);
  return visited.filter((candidate) => isChosen.has(candidate));
}

/** Like {@link ZoneSpread.pick}, for an array of any candidates in order of preference. O(candidates · rounds). */
export function spread<Candidate>(
  candidates: readonly Candidate[],
  count: number,
  zoneOf: (candidate: Candidate) => string | undefined,
): Candidate[] {
  let at = 0;
  const walk: CandidateWalk = { next: () => (at < candidates.length ? at++ : -1) };
  return new ZoneSpread(candidates.map(zoneOf)).pick(walk, count).map((place) => candidates[place]!);
}
