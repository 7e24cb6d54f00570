import { PendingSet } from './async/pending-set.ts';

/** What shutdown needs to know about an acquired lock. */
export interface Holding {
  readonly name: string;
  /** Aborts the holder's signal. The lease stays held. */
  interrupt(reason: unknown): void;
  release(): Promise<void>;
}

/** The locks that one coordinator holds, indexed by name because there may be thousands. */
export class Holdings extends PendingSet<Holding> {
  /** A name has several holdings if the lock was re-entered with its token. */
  readonly #byName = new Map<string, Set<Holding>>();
  readonly #onChange: ((isHolding: boolean) => void) | undefined;

  /** @param onChange Called with true after each addition, and with false when the last holding is removed. */
  constructor(onChange?: (isHolding: boolean) => void) {
    super();
    this.#onChange = onChange;
  }

  named(names: readonly string[]): Holding[] {
    return names.flatMap((name) => [...(this.#byName.get(name) ?? [])]);
  }

  override add(holding: Holding): this {
    this.#byName.set(holding.name, (this.#byName.get(holding.name) ?? new Set<Holding>()).add(holding));
    super.add(holding);
    this.#onChange?.(true);
    return this;
  }

  override delete(holding: Holding): boolean {
    const sameName = this.#byName.get(holding.name);
    sameName?.delete(holding);
    if (sameName?.size === 0) this.#byName.delete(holding.name);
    const wasPresent = super.delete(holding);
    if (this.size === 0) this.#onChange?.(false);
    return wasPresent;
  }
}
