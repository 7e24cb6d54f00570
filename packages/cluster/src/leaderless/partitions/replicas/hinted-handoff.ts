/**
 * Hinted handoff. A node that holds data of a partition that it does not own, as a stand-in or a former owner, sends it
 * to the owners and drops it when all of them have it.
 *
 * A hint only records that one owner lacks something of one partition. The `HintedHandoff` kernel decides when to
 * deliver, how many at once, and when to retry. The data itself stays in the local copy, so a hint never expires, and
 * one that is refused or lost is created again in the next round.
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
  // This covers a whole partition. Each of its messages has its own timeout.
  answerMs: 3_600_000,
  backoffMs: 50,
  inFlightMax: 16,
} as const;

/** Exceptions for copies that are kept across a restart. See `lifecycle/retention.ts`. */
export interface RetentionPolicy {
  postpones(holding: Holding): boolean;
  keeps(holding: Holding): boolean;
}

export interface HandoffDriverOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly holdings: Holdings;
  readonly retention: RetentionPolicy;
  /** Resolves with whether the owner has everything that the copy held at the time of the call. */
  readonly give: (holding: Holding, owner: string) => Promise<boolean>;
  /** Requests another call of `look`. */
  readonly soon: () => void;
}

/** The handoff of one copy to one owner. */
interface Delivery {
  readonly holding: Holding;
  readonly owner: string;
  /** The version of the copy that was last delivered in full. */
  deliveredVersion: number | undefined;
  isHinted: boolean;
}

export class HandoffDriver implements Disposable {
  readonly #options: HandoffDriverOptions;
  readonly #kernel: HintedHandoff = new HintedHandoff(LIMITS);
  readonly #deliveries: WeakMap<Holding, Map<string, Delivery>> = new WeakMap();
  readonly #hints: Map<number, Delivery> = new Map();
  #nextHintId = 0;
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(options: HandoffDriverOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  /** Whether this node holds data that it does not own, and that an owner may lack. */
  get hasHints(): boolean {
    return [...this.#options.holdings].some((holding) => this.#pending(holding).length > 0);
  }

  /** Creates and withdraws hints to match the current placements, and drops the copies that were delivered. */
  look(): void {
    const { rpc, holdings } = this.#options;
    for (const [id, { holding, owner }] of [...this.#hints])
      if (!this.#recipients(holding).includes(owner)) this.#step({ kind: 'withdrawn', id });
    for (const holding of [...holdings]) this.#handOff(holding);
    for (const target of new Set([...this.#hints.values()].map(({ owner }) => owner)))
      this.#step({ kind: rpc.isUp(target) ? 'up' : 'down', target });
  }

  /** Empty if this node owns the partition or is about to. */
  #recipients({ place }: Holding): readonly string[] {
    const { ring, rpc } = this.#options;
    const writers = ring.at(place)?.writers ?? [];
    return writers.includes(rpc.self) ? [] : writers;
  }

  #pending(holding: Holding): Delivery[] {
    return this.#recipients(holding)
      .map((owner) => this.#delivery(holding, owner))
      .filter(({ deliveredVersion }) => deliveredVersion !== holding.version);
  }

  #handOff(holding: Holding): void {
    const { ring, holdings, retention } = this.#options;
    // Forget earlier deliveries: while this node is an owner, their recipients may drop the data.
    if (this.#recipients(holding).length === 0) return void this.#deliveries.delete(holding);
    if (retention.postpones(holding)) return;
    const pending = this.#pending(holding);
    const mayDrop =
      ring.at(holding.place)!.owners.length >= majority(holding.place.replicas) && !retention.keeps(holding);
    if (mayDrop && pending.length === 0) return holdings.drop(holding);
    for (const delivery of pending.filter(({ isHinted }) => !isHinted)) {
      const id = this.#nextHintId++;
      delivery.isHinted = true;
      this.#hints.set(id, delivery);
      // The size is 0 because the bytes are throttled while they are sent.
      this.#step({ kind: 'store', id, target: delivery.owner, sizeBytes: 0 });
    }
  }

  #delivery(holding: Holding, owner: string): Delivery {
    const deliveries = this.#deliveries.get(holding) ?? new Map<string, Delivery>();
    const delivery = deliveries.get(owner) ?? { holding, owner, deliveredVersion: undefined, isHinted: false };
    this.#deliveries.set(holding, deliveries.set(owner, delivery));
    return delivery;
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
      else if (effect.kind === 'discard' || effect.kind === 'refused') this.#removeHint(effect.id);
      else if (effect.kind === 'drained') this.#step({ kind: 'removed', target: effect.target });
  }

  async #deliver(id: number): Promise<void> {
    const { give, soon } = this.#options;
    const delivery = this.#hints.get(id)!;
    const { version } = delivery.holding;
    if (!(await give(delivery.holding, delivery.owner))) return this.#step({ kind: 'failed', id });
    delivery.deliveredVersion = version;
    this.#step({ kind: 'delivered', id });
    soon();
  }

  #removeHint(id: number): void {
    this.#hints.get(id)!.isHinted = false;
    this.#hints.delete(id);
  }
}
