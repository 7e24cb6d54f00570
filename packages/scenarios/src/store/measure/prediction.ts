/**
 * Predicts staleness with the WARS model of Bailis et al. (VLDB 2012), using the delays of the simulated network. The
 * `published` variant follows the paper: the caller is not a replica and contacts all replicas. The `routed` variant
 * follows this store's routing:
 *
 * - Many callers are replicas themselves, and the local replica responds immediately.
 * - A read contacts only R replicas: the local one first, then the others in ownership order.
 * - A non-owner forwards its write to the first owner, and a register write begins with a read.
 */
import { type Staleness, type StalenessDelays, simulateStaleness } from '@quorate/patterns/quorum';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import { SLOWDOWN_FACTOR } from './faults.ts';
import type { MeasureOptions } from './setting.ts';

const ROUNDS = 20_000;

export interface Predictions {
  /** The prediction of the model as published. */
  readonly published: Staleness;
  /** The prediction adjusted for this store's routing. */
  readonly routed: Staleness;
}

/** Returns both predictions, or undefined for faults with unreachable replicas, which the model does not cover. */
export function predictStaleness(options: MeasureOptions): Predictions | undefined {
  // In quorum notation, `replicas` is N, `answers` is the read quorum R, and `copies` is the write quorum W.
  const { replicas, answers, copies, seed, fault } = options;
  if (fault !== 'none' && fault !== 'slow') return undefined;
  const simulate = (delaysOf: (routes: Routes) => StalenessDelays): Staleness => {
    const routes = new Routes(options, new SeededStream(parseSeed(seed), 'prediction'));
    return simulateStaleness({
      copies: replicas,
      read: answers,
      write: copies,
      rounds: ROUNDS,
      delays: () => delaysOf(routes),
    });
  };
  return { published: simulate((routes) => routes.published()), routed: simulate((routes) => routes.routed()) };
}

/** Samples random message delays between processes 0 to `nodes` − 1. */
class Routes {
  readonly #options: MeasureOptions;
  readonly #random: SeededStream;
  readonly #processes: readonly number[];

  constructor(options: MeasureOptions, random: SeededStream) {
    this.#options = options;
    this.#random = random;
    this.#processes = Array.from({ length: options.nodes }, (_, process) => process);
  }

  /** Delays as in the paper: each is between two random distinct processes. */
  published(): StalenessDelays {
    const one = (): number => {
      const { length } = this.#processes;
      const from = this.#random.below(length);
      return this.#ms(from, (from + 1 + this.#random.below(length - 1)) % length);
    };
    return { write: one, acknowledge: one, read: one, respond: one };
  }

  /** Delays of one write and one read as this store routes them. `copy` is the index of a replica in `owners`. */
  routed(): StalenessDelays {
    const { replicas, answers } = this.#options;
    const owners = this.#random.shuffled(this.#processes).slice(0, replicas);
    const [writer, reader] = [this.#random.pick(this.#processes), this.#random.pick(this.#processes)];
    // The owner that executes the write: it reads the register first, and then sends the new value to all replicas.
    const coordinator = owners.includes(writer) ? writer : owners[0]!;
    const replicationStartMs = this.#ms(writer, coordinator) + this.#readMs(coordinator, owners);
    const replyToWriterMs = this.#ms(coordinator, writer);
    // A read contacts only R (`answers`) replicas. The others never respond, which is modelled as an infinite delay.
    const contacted = inReadOrder(reader, owners).slice(0, answers);
    return {
      write: (copy) => replicationStartMs + this.#ms(coordinator, owners[copy]!),
      acknowledge: (copy) => this.#ms(owners[copy]!, coordinator) + replyToWriterMs,
      read: (copy) => (contacted.includes(owners[copy]!) ? this.#ms(reader, owners[copy]!) : Number.POSITIVE_INFINITY),
      respond: (copy) => this.#ms(owners[copy]!, reader),
    };
  }

  /** Returns the time until all replicas that a read contacts have responded. */
  #readMs(reader: number, owners: readonly number[]): number {
    const contacted = inReadOrder(reader, owners).slice(0, this.#options.answers);
    return Math.max(...contacted.map((owner) => this.#ms(reader, owner) + this.#ms(owner, reader)));
  }

  #ms(from: number, to: number): number {
    if (from === to) return 0;
    const { fault, delay } = this.#options;
    const times = fault === 'slow' && (from === 0 || to === 0) ? SLOWDOWN_FACTOR : 1;
    return times * (delay.minMs + this.#random.exponential(delay.meanMs));
  }
}

/** Returns the owners in the order that a read contacts them: the reader itself first, if it is an owner. */
function inReadOrder(self: number, owners: readonly number[]): readonly number[] {
  return owners.includes(self) ? [self, ...owners.filter((owner) => owner !== self)] : owners;
}
