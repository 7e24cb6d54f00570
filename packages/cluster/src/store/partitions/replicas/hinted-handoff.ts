/**
 * Who has data that is not its own (it stood in for somebody, or was an owner before) gives it to the owners, and drops it when all of them have it. A hint says that one owner lacks
 * something of one partition; `HintedHandoff` says when to give it, how many at once, and when to try again. The data stays where it is, so no hint is ever too old, and one that is
 * refused or lost is made again at the next look.
 */
import type { Env } from '@quorate/env';
import { HintedHandoff, type HintedHandoffEffect, type HintedHandoffInput } from '@quorate/patterns/replication';
import { majority } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';
import type { Holding } from './holding.ts';
import type { Holdings } from './holdings.ts';

const UNBOUNDED = Number.POSITIVE_INFINITY;
const LIMITS = {
  ...{ countMax: 65_536, targetCountMax: 4096, sizeBytesMax: UNBOUNDED, targetSizeBytesMax: UNBOUNDED },
  ...{ ttlMs: UNBOUNDED, tombstoneGraceMs: UNBOUNDED, windowMs: UNBOUNDED },
  // Of a whole partition; each of its messages has a timeout of its own.
  answerMs: 3_600_000,
  backoffMs: 50,
  inFlightMax: 16,
} as const;

export interface HandoffDriverOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly holdings: Holdings;
  /** Resolves with whether the owner has all that was held when it was called. */
  readonly give: (holding: Holding, owner: string) => Promise<boolean>;
  /** Asks for another `look`. */
  readonly soon: () => void;
}

/** What one owner is to get of one holding. */
interface Debt {
  readonly holding: Holding;
  readonly owner: string;
  /** Of the holding, when all of it was given last. */
  givenVersion: number | undefined;
  isHinted: boolean;
}

export class HandoffDriver implements Disposable {
  readonly #options: HandoffDriverOptions;
  readonly #kernel: HintedHandoff = new HintedHandoff(LIMITS);
  readonly #debts: WeakMap<Holding, Map<string, Debt>> = new WeakMap();
  readonly #hints: Map<number, Debt> = new Map();
  #hinted = 0;
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(options: HandoffDriverOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  look(): void {
    const { rpc, holdings } = this.#options;
    for (const [id, { holding, owner }] of [...this.#hints])
      if (!this.#creditors(holding).includes(owner)) this.#step({ kind: 'withdrawn', id });
    for (const holding of [...holdings]) this.#lookAt(holding);
    for (const target of new Set([...this.#hints.values()].map(({ owner }) => owner)))
      this.#step({ kind: rpc.isUp(target) ? 'up' : 'down', target });
  }

  /** Nobody, when it is this process's own. */
  #creditors({ place }: Holding): readonly string[] {
    const { ring, rpc } = this.#options;
    const writers = ring.at(place)?.writers ?? [];
    return writers.includes(rpc.self) ? [] : writers;
  }

  #lookAt(holding: Holding): void {
    const { ring, holdings } = this.#options;
    const debts = this.#creditors(holding).map((owner) => this.#debt(holding, owner));
    // What an owner was given before this process became one itself it may have dropped since.
    if (debts.length === 0) return void this.#debts.delete(holding);
    const open = debts.filter(({ givenVersion }) => givenVersion !== holding.version);
    const isSafe = ring.at(holding.place)!.owners.length >= majority(holding.place.replicas);
    if (isSafe && open.length === 0) return holdings.drop(holding);
    for (const debt of open.filter(({ isHinted }) => !isHinted)) {
      const id = this.#hinted++;
      debt.isHinted = true;
      this.#hints.set(id, debt);
      // Its bytes are paced as they go.
      this.#step({ kind: 'store', id, target: debt.owner, sizeBytes: 0 });
    }
  }

  #debt(holding: Holding, owner: string): Debt {
    const debts = this.#debts.get(holding) ?? new Map<string, Debt>();
    const debt = debts.get(owner) ?? { holding, owner, givenVersion: undefined, isHinted: false };
    this.#debts.set(holding, debts.set(owner, debt));
    return debt;
  }

  #step(input: HintedHandoffInput): void {
    const { clock, timers } = this.#options.env;
    if (this.#isClosed) return;
    const effects: HintedHandoffEffect[] = [];
    this.#kernel.step(input, clock.monotonic(), effects);
    const { deadline } = this.#kernel;
    this.#timer?.[Symbol.dispose]();
    this.#timer = deadline === undefined ? undefined : timers.at(deadline, () => this.#step({ kind: 'tick' }));
    for (const effect of effects)
      if (effect.kind === 'deliver') void this.#deliver(effect.id);
      else if (effect.kind === 'discard' || effect.kind === 'refused') this.#forget(effect.id);
      else if (effect.kind === 'drained') this.#step({ kind: 'removed', target: effect.target });
  }

  async #deliver(id: number): Promise<void> {
    const { give, soon } = this.#options;
    const debt = this.#hints.get(id)!;
    const { version } = debt.holding;
    if (!(await give(debt.holding, debt.owner))) return this.#step({ kind: 'failed', id });
    debt.givenVersion = version;
    this.#step({ kind: 'delivered', id });
    soon();
  }

  #forget(id: number): void {
    this.#hints.get(id)!.isHinted = false;
    this.#hints.delete(id);
  }
}
