/**
 * Reads the presence rooms that this process watches. A read covers a whole room, so one at a time serves all iterators
 * and all changes since the last.
 */

import { Instant } from '@quorate/patterns/base';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import type { Feeds } from './feeds.ts';
import { RejoinGrace, type View } from './rejoin-grace.ts';

/** The polling interval. No notification reports an expired entry. */
const POLL_MS = 1000;
/** After a read, the next one waits this multiple of its duration. */
const IDLE_FACTOR = 2;
/** Iterators survive failed reads. After this time their state may be stale, which raises one warning. */
const FAILING_MS = 10_000;
const RESPONSE_MS = 5000;

type See = (view: View | EngineError) => void;

interface Runtime {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
}

export class FollowedRooms {
  readonly #runtime: Runtime;
  readonly #feeds: Feeds;
  readonly #channel: string;
  readonly #read: (room: string) => Promise<View>;
  readonly #rooms: Map<string, FollowedRoom> = new Map();
  #hints: Disposable | undefined;

  /** @param channel The channel that announces the names of changed rooms. */
  constructor(runtime: Runtime, feeds: Feeds, channel: string, read: (room: string) => Promise<View>) {
    this.#runtime = runtime;
    this.#feeds = feeds;
    this.#channel = channel;
    this.#read = read;
  }

  /** Watches a room. `see` receives only reads that start after this call. */
  follow(name: string, see: See): Disposable {
    const room = this.#rooms.getOrInsertComputed(
      name,
      () => new FollowedRoom(this.#runtime, name, () => this.#read(name)),
    );
    room.followers.add(see);
    room.poll();
    if (this.#feeds.hasSubscriber) this.#hints ??= this.#listen();
    return {
      [Symbol.dispose]: () => {
        if (!room.followers.delete(see) || room.followers.size > 0) return;
        room.stop();
        this.#rooms.delete(name);
        if (this.#rooms.size === 0) this.#stopListening();
      },
    };
  }

  /** Notes that members missing from the room may not really have left. */
  resubscribe(name: string): void {
    this.#rooms.get(name)?.grace.failed();
  }

  /** Notes the server's replication id, which changes with every restart and failover, however brief. */
  readFrom(name: string, history: string): void {
    const room = this.#rooms.get(name);
    if (room === undefined || room.history === history) return;
    room.history = history;
    room.grace.failed();
  }

  #listen(): Disposable {
    const pollAll = (): void => {
      for (const room of this.#rooms.values()) room.poll();
    };
    const receive = (name: string): void => this.#rooms.get(name)?.poll();
    // After a failure, the next iterator subscribes again.
    return this.#feeds.listen(this.#channel, receive, () => this.#stopListening(), pollAll);
  }

  #stopListening(): void {
    this.#hints?.[Symbol.dispose]();
    this.#hints = undefined;
  }
}

class FollowedRoom {
  readonly followers: Set<See> = new Set();
  readonly #runtime: Runtime;
  readonly #name: string;
  readonly #read: () => Promise<View>;
  readonly grace: RejoinGrace = new RejoinGrace();
  history: string | undefined;
  /** Infinity once the warning has been emitted. */
  #failingSince: number | undefined;
  #timer: Disposable | undefined;
  /** A read is in flight, or has just ended. */
  #isBusy = false;
  #isDue = false;

  constructor(runtime: Runtime, name: string, read: () => Promise<View>) {
    this.#runtime = runtime;
    this.#name = name;
    this.#read = read;
  }

  poll(): void {
    this.#isDue = true;
    if (!this.#isBusy) void this.#readNow();
  }

  stop(): void {
    this.#timer?.[Symbol.dispose]();
  }

  async #readNow(): Promise<void> {
    [this.#isBusy, this.#isDue] = [true, false];
    this.stop();
    const [followers, began] = [[...this.followers], this.#runtime.env.clock.monotonic()];
    const leftMs = (this.#failingSince ?? began) + FAILING_MS - began;
    // Two timers, because a process that resumes from a pause runs its timers before it reads its sockets.
    const warnSoon = (): void => this.#after(RESPONSE_MS, () => this.#warn('the server is not responding'));
    if (Number.isFinite(leftMs)) this.#after(Math.max(leftMs - RESPONSE_MS, 0), warnSoon);
    // A failed read is repeated shortly.
    const view = await this.#read().then(
      (read) => this.grace.around(read, this.#runtime.env.clock.monotonic()),
      (error: unknown) => (error instanceof EngineError ? error : undefined),
    );
    this.stop();
    for (const see of followers) if (view !== undefined && this.followers.has(see)) see(view);
    if (this.followers.size === 0) return;
    if (view instanceof EngineError) this.#failed(view, began);
    else this.#failingSince = undefined;
    const restMs = Math.min(POLL_MS, IDLE_FACTOR * (this.#runtime.env.clock.monotonic() - began));
    this.#after(restMs, () => {
      this.#isBusy = false;
      if (this.#isDue) this.poll();
      else this.#after(POLL_MS - restMs, () => this.poll());
    });
  }

  #failed({ message }: EngineError, began: number): void {
    this.grace.failed();
    this.#failingSince ??= began;
    if (this.#runtime.env.clock.monotonic() - this.#failingSince >= FAILING_MS) this.#warn(message);
  }

  #warn(why: string): void {
    this.#failingSince = Number.POSITIVE_INFINITY;
    const what = `room "${this.#name}" could not be read for ${FAILING_MS / 1000} seconds, so its iterators are waiting`;
    this.#runtime.warnings.emit('QUORATE_UNAVAILABLE', `${what}: ${why}`);
  }

  #after(ms: number, work: () => void): void {
    this.#timer = this.#runtime.env.timers.at(Instant.add(this.#runtime.env.clock.monotonic(), ms), work);
  }
}
