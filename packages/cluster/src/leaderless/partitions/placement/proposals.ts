/**
 * Proposes placements to the Raft core, in batches and one batch at a time. Failed proposals are dropped, because their
 * authors check again and propose what is needed by then.
 */
import type { Env } from '@quorate/env';
import { reasonOf } from '@quorate/patterns/base';
import type { CoreLink } from './core-link.ts';
import { keyOf, type Place, Placement, placeOf } from './placement.ts';

export interface ProposalsOptions {
  readonly env: Pick<Env, 'tasks' | 'log'>;
  readonly core: Pick<CoreLink, 'advance'>;
  readonly known: (place: Place) => Placement | undefined;
  /** Receives the committed placement, which is another node's if that was first. */
  readonly committed: (place: Place, placement: Placement) => void;
}

export class Proposals {
  readonly #options: ProposalsOptions;
  /** By partition, which bounds its size. */
  readonly #waiting: Map<string, Placement> = new Map();
  #hasFailed = false;
  /** Whether proposals are queued or in flight. */
  isBusy = false;

  constructor(options: ProposalsOptions) {
    this.#options = options;
  }

  add(place: Place, placement: Placement): void {
    this.#waiting.set(keyOf(place), placement);
    if (this.isBusy) return;
    this.isBusy = true;
    this.#options.env.tasks.defer(() => void this.#run());
  }

  async #run(): Promise<void> {
    while (this.#waiting.size > 0) await this.#commit();
    this.isBusy = false;
  }

  async #commit(): Promise<void> {
    const { env, core, known, committed } = this.#options;
    const records = [...this.#waiting]
      .filter(([name, { epoch }]) => epoch > (known(placeOf(name))?.epoch ?? 0))
      .map(([name, { epoch, bytes }]) => ({ name, epoch, value: bytes }));
    this.#waiting.clear();
    if (records.length === 0) return;
    try {
      for (const { name, value } of await core.advance(records)) committed(placeOf(name), Placement.read(value));
      this.#hasFailed = false;
    } catch (error) {
      const reason = reasonOf(error);
      if (!this.#hasFailed) env.log.warn('partitions cannot move until the core responds', { reason });
      this.#hasFailed = true;
    }
  }
}
