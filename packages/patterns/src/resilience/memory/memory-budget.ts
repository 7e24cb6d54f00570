/** A part of a process that keeps data which it can drop, such as a cache. */
export interface MemoryHolder {
  /** Asks it to keep at most this many bytes. It may take a while to comply. */
  shrink?(sizeBytes: number): void;
}

/** Holders shrink to this fraction of the limit, so that the next addition does not exceed it again. */
const SHRUNK_FRACTION = 15 / 16;

interface HolderReference {
  deref(): MemoryHolder | undefined;
}

/** A limit on the bytes that many holders keep together. */
export class MemoryBudget {
  readonly maxBytes: number;
  /** The accounts that are not empty. */
  readonly #accounts = new Set<MemoryAccount>();
  readonly #refer: (holder: MemoryHolder) => HolderReference;
  #sizeBytes = 0;
  #isShrinking = false;

  /** @param refer May return a weak reference, so that a holder that is dropped needs no cleanup. */
  constructor(maxBytes: number, refer = (holder: MemoryHolder): HolderReference => ({ deref: () => holder })) {
    this.#refer = refer;
    this.maxBytes = maxBytes;
  }

  /** The total of all accounts. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Returns the account in which `holder` records what it keeps. */
  open(holder: MemoryHolder | object): MemoryAccount {
    return new MemoryAccount(this, this.#refer(holder));
  }

  /** Whether `bytes` more are within the limit. Anything fits into an empty budget, so that work can always proceed. */
  hasRoomFor(bytes: number): boolean {
    if (this.#sizeBytes + bytes <= this.maxBytes) return true;
    this.#closeAbandoned();
    return this.#sizeBytes === 0 || this.#sizeBytes + bytes <= this.maxBytes;
  }

  /** @internal */
  record(account: MemoryAccount, bytes: number): void {
    this.#sizeBytes += bytes;
    if (account.sizeBytes === 0) this.#accounts.delete(account);
    else if (account.sizeBytes === bytes) this.#accounts.add(account);
    if (bytes > 0 && this.#sizeBytes > this.maxBytes && !this.#isShrinking) this.#shrink();
  }

  #closeAbandoned(): void {
    for (const account of this.#accounts) if (account.holder === undefined) account.add(-account.sizeBytes);
  }

  /** The largest holders shrink to a common size, so a small one never loses data to a large one. */
  #shrink(): void {
    this.#closeAbandoned();
    if (this.#sizeBytes <= this.maxBytes) return;
    const accounts = [...this.#accounts].sort((a, b) => a.sizeBytes - b.sizeBytes);
    let leftBytes = this.maxBytes * SHRUNK_FRACTION;
    this.#isShrinking = true;
    try {
      for (const [index, account] of accounts.entries()) {
        const shareBytes = Math.min(account.sizeBytes, leftBytes / (accounts.length - index));
        leftBytes -= shareBytes;
        if (shareBytes < account.sizeBytes) account.holder?.shrink?.(shareBytes);
      }
    } finally {
      this.#isShrinking = false;
    }
  }
}

/** What one holder keeps of a {@link MemoryBudget}. */
export class MemoryAccount {
  readonly #budget: MemoryBudget;
  readonly #holder: HolderReference;
  #sizeBytes = 0;

  /** @internal */
  constructor(budget: MemoryBudget, holder: HolderReference) {
    this.#budget = budget;
    this.#holder = holder;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Undefined once it has been collected. @internal */
  get holder(): MemoryHolder | undefined {
    return this.#holder.deref();
  }

  /** Records a change by a whole number of bytes. Beyond the limit, holders are asked to shrink before this returns. */
  add(bytes: number): void {
    if (bytes === 0) return;
    this.#sizeBytes += bytes;
    this.#budget.record(this, bytes);
  }

  /** For a holder that sizes a buffer. Records its wish, and returns less if all wishes together exceed the limit. */
  reserve(wantedBytes: number): number {
    this.add(Math.ceil(wantedBytes) - this.#sizeBytes);
    const { maxBytes, sizeBytes } = this.#budget;
    return sizeBytes <= maxBytes ? wantedBytes : (wantedBytes * maxBytes) / sizeBytes;
  }
}
