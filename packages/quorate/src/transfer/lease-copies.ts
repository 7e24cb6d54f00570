import { setTimeout as pause } from 'node:timers/promises';
import { patiently } from './retry.ts';
import type { Side } from './side.ts';

/** How often leases are looked through for those that want to be renewed. */
const LOOK_MS = 500;
/** So that two renewals may fail before it is in danger. */
const RENEW_AFTER = 1 / 3;
/** Fewer than there are connections: those that are due must not wait behind all. */
const RENEWING_MAX = 16;

interface LeaseCopy {
  readonly source: bigint;
  readonly own: bigint;
  readonly seconds: number;
  renewAt: number;
}

/**
 * For every lease that keys of the source live by, one in the target: made when the first key needs it, and kept alive for as long as the original lives, for
 * its owner speaks to the source. Afterwards each has its whole time left, in which its owner can come to the target.
 */
export class LeaseCopies implements Disposable {
  readonly #source: Side;
  readonly #target: Side;
  readonly #ownId: (id: bigint) => bigint;
  readonly #signal: AbortSignal;
  readonly #copies = new Map<bigint, Promise<LeaseCopy | undefined>>();
  readonly #live = new Set<LeaseCopy>();
  readonly #timer: NodeJS.Timeout;
  #loss = new AbortController();

  /** `ownId`: the id in the target for one in the source. Called once for each. */
  constructor(source: Side, target: Side, ownId: (id: bigint) => bigint, signal: AbortSignal) {
    this.#source = source;
    this.#target = target;
    this.#ownId = ownId;
    this.#signal = signal;
    this.#timer = setInterval(() => this.#look(), LOOK_MS);
  }

  /** The id in the target; 0 for none. Undefined when the lease is gone, and with it the keys that had it. */
  async idOf(id: bigint): Promise<bigint | undefined> {
    if (id === 0n) return 0n;
    let copy = this.#copies.get(id);
    if (copy === undefined) {
      copy = this.#make(id);
      this.#copies.set(id, copy);
      copy.catch(() => this.#copies.delete(id));
    }
    return (await copy)?.own;
  }

  async #make(source: bigint): Promise<LeaseCopy | undefined> {
    const seconds = await patiently(this.#signal, () => this.#source.leaseSeconds(source));
    if (seconds === 0) {
      this.#copies.delete(source);
      return undefined;
    }
    const copy: LeaseCopy = { source, own: this.#ownId(source), seconds, renewAt: 0 };
    await patiently(this.#signal, () => this.#target.grant(copy.own, seconds));
    this.#live.add(copy);
    return copy;
  }

  #look(): void {
    const now = performance.now();
    for (const copy of this.#live) {
      if (copy.renewAt > now) continue;
      copy.renewAt = now + copy.seconds * 1000 * RENEW_AFTER;
      void this.#renew(copy);
    }
  }

  /** Gives each its whole time, the shortest last. False when the target has failed to. */
  async renewAll(): Promise<boolean> {
    const copies = [...this.#live].sort((a, b) => b.seconds - a.seconds).values();
    const work = async (): Promise<boolean> => {
      for (const copy of copies) if (!(await this.#renew(copy))) return false;
      return true;
    };
    return (await Promise.all(Array.from({ length: RENEWING_MAX }, work))).every(Boolean);
  }

  /** Aborts when a copy is found, from now on, to have ended before its original. It has been made anew then, without its keys. */
  nextLoss(): AbortSignal {
    this.#loss = new AbortController();
    return this.#loss.signal;
  }

  async #renew(copy: LeaseCopy): Promise<boolean> {
    // A source that does not answer soon has not ended it.
    await Promise.race([this.#forgetIfEnded(copy).catch(() => {}), pause(LOOK_MS, undefined, { ref: false })]);
    try {
      if (this.#live.has(copy) && (await this.#target.keepAlive(copy.own)) === 0)
        await this.#target.grant(copy.own, copy.seconds).finally(() => this.#loss.abort());
      return true;
    } catch {
      // The next look tries again.
      copy.renewAt = 0;
      return false;
    }
  }

  async #forgetIfEnded(copy: LeaseCopy): Promise<void> {
    const isEnded = (await this.#source.leaseSeconds(copy.source)) === 0;
    if (isEnded && this.#live.delete(copy)) this.#copies.delete(copy.source);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}
