import { type Env, networkOf } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import type { Instant } from '@quorate/patterns/base';
import { coreError } from '../../protocol/messages.ts';
import { RETRY_HINTS } from '../../protocol/retry-hints.ts';

interface ThrottleLimits {
  /** The number of wrong passwords that are answered without a delay, to allow for typos. */
  readonly free: number;
  readonly firstMs: number;
  readonly mostMs: number;
  /** The number of attempts that may be checked or delayed concurrently. */
  readonly places: number;
  /** The number of further attempts that may wait for a slot. */
  readonly waitingMax: number;
}

/** Limits per user and address. An attacker ends up with four guesses every ten seconds. */
const WITH_USER: ThrottleLimits = { free: 3, firstMs: 250, mostMs: 10_000, places: 4, waitingMax: 32 };
/**
 * Limits per address, against trying one password with many names. The delay is short, because clients may share a
 * proxy.
 */
const WITH_ADDRESS: ThrottleLimits = { free: 20, firstMs: 250, mostMs: 2000, places: 16, waitingMax: 64 };

/** Failures are forgotten after this long without another one. */
const RESET_AFTER_MS = 600_000;
const QUEUES_MAX = 10_000;
const NAME_LENGTH_MAX = 1024;
/** Maximum number of concurrent password checks across all clients. Each takes tens of milliseconds. */
const CHECKS_MAX = 100;

/** The failure count and attempt queue of one user at one address, or of a whole address. */
class AttemptQueue {
  readonly #limits: ThrottleLimits;
  readonly #waiting: (() => void)[] = [];
  #taken = 0;
  wrong = 0;
  lastWrongAt: Instant;

  constructor(limits: ThrottleLimits, now: Instant) {
    this.#limits = limits;
    this.lastWrongAt = now;
  }

  get isEmpty(): boolean {
    return this.#taken === 0;
  }

  /** Waits for a free slot and takes it. */
  async enter(): Promise<void> {
    const { places, waitingMax } = this.#limits;
    if (this.#taken < places) {
      this.#taken += 1;
      return;
    }
    if (this.#waiting.length >= waitingMax) throw tooMany('too many login attempts from this address are pending');
    await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  leave(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#taken -= 1;
    else next();
  }

  /** Records a failure, and returns the delay for its response in milliseconds. */
  recordFailure(now: Instant): number {
    this.wrong += 1;
    this.lastWrongAt = now;
    const { free, firstMs, mostMs } = this.#limits;
    const over = this.wrong - free;
    return over > 0 ? Math.min(mostMs, firstMs * 2 ** Math.min(over - 1, 16)) : 0;
  }
}

/**
 * Throttles password guessing, per address and per user at an address.
 *
 * Responses to wrong passwords are delayed exponentially, and only a few attempts may be pending at a time. A correct
 * password is not delayed.
 */
export class LoginThrottle {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  /** In least-recently-used order. */
  readonly #lines: Map<string, AttemptQueue> = new Map();
  /** Pending attempts, so that clients with the same credentials share one check. */
  readonly #same: Map<string, Promise<boolean>> = new Map();
  #looks = 0;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** Runs one attempt. `digest` identifies the password, and `look` performs the slow check. */
  make(from: string, name: string, digest: string, look: () => Promise<boolean>): Promise<boolean> {
    const address = networkOf(from);
    // No user has such a long name, so do not store it.
    const what = `${address} ${name.length > NAME_LENGTH_MAX ? '' : name}`;
    const same = `${digest} ${what}`;
    const known = this.#same.get(same);
    if (known !== undefined) return known;
    const made = this.#make(this.#line(what, WITH_USER), this.#line(address, WITH_ADDRESS), look).finally(() =>
      this.#same.delete(same),
    );
    this.#same.set(same, made);
    return made;
  }

  async #make(user: AttemptQueue, address: AttemptQueue, look: () => Promise<boolean>): Promise<boolean> {
    await user.enter();
    try {
      // A correct password resets only this user's failures, not those of the address.
      const isRight = await this.#at(address, look);
      if (isRight) user.wrong = 0;
      else await this.#pause(user.recordFailure(this.#env.clock.monotonic()));
      return isRight;
    } finally {
      user.leave();
    }
  }

  async #at(address: AttemptQueue, look: () => Promise<boolean>): Promise<boolean> {
    await address.enter();
    try {
      const isRight = await this.#look(look);
      if (!isRight) await this.#pause(address.recordFailure(this.#env.clock.monotonic()));
      return isRight;
    } finally {
      address.leave();
    }
  }

  async #look(look: () => Promise<boolean>): Promise<boolean> {
    if (this.#looks >= CHECKS_MAX) throw tooMany('too many login attempts are pending');
    this.#looks += 1;
    try {
      return await look();
    } finally {
      this.#looks -= 1;
    }
  }

  #pause(ms: number): Promise<void> | undefined {
    return ms === 0 ? undefined : sleep(this.#env, ms);
  }

  #line(key: string, limits: ThrottleLimits): AttemptQueue {
    const now = this.#env.clock.monotonic();
    const line = this.#lines.get(key) ?? new AttemptQueue(limits, now);
    if (now - line.lastWrongAt > RESET_AFTER_MS) line.wrong = 0;
    this.#lines.delete(key);
    this.#lines.set(key, line);
    if (this.#lines.size > QUEUES_MAX) this.#forget();
    return line;
  }

  /** Evicts the least recently used entry that has no attempt pending. */
  #forget(): void {
    for (const [key, line] of this.#lines) {
      if (!line.isEmpty) continue;
      this.#lines.delete(key);
      return;
    }
  }
}

function tooMany(detail: string): Error {
  return coreError('too-many-requests', { detail: `${detail}: ${RETRY_HINTS['temporarily-unavailable']}` });
}
