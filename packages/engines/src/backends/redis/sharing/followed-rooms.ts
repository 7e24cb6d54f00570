/** Reads the rooms that this process follows. A reading is of the whole room, so there is one at a time, for all its loops and all that has changed meanwhile. */
import { Instant } from '@quorate/patterns/base';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { Ears } from './ears.ts';
import { Spared, type View } from './spared.ts';

/** Nobody tells of an end that comes by itself, so who follows a room looks that often. */
const LOOK_MS = 1000;
/** After a reading, the server is left alone so many times as long as it took. */
const REST_FACTOR = 2;
/** Loops outlast readings that fail. After so long, what they have told may all be wrong, and that is said once. */
const FAILING_MS = 10_000;
const HEARING_MS = 5000;

type See = (view: View | EngineError) => void;

export class FollowedRooms {
  readonly #env: EngineEnv;
  readonly #ears: Ears;
  readonly #channel: string;
  readonly #read: (room: string) => Promise<View>;
  readonly #rooms: Map<string, FollowedRoom> = new Map();
  #hints: Disposable | undefined;

  /** `channel`: where the names of rooms that have changed are told. */
  constructor(env: EngineEnv, ears: Ears, channel: string, read: (room: string) => Promise<View>) {
    this.#env = env;
    this.#ears = ears;
    this.#channel = channel;
    this.#read = read;
  }

  /** `see` gets only what is read after this call. */
  follow(name: string, see: See): Disposable {
    const room = this.#rooms.get(name) ?? new FollowedRoom(this.#env, name, () => this.#read(name));
    this.#rooms.set(name, room);
    room.followers.add(see);
    room.look();
    if (this.#ears.canHear) this.#hints ??= this.#listen();
    return {
      [Symbol.dispose]: () => {
        if (!room.followers.delete(see) || room.followers.size > 0) return;
        room.stop();
        this.#rooms.delete(name);
        if (this.#rooms.size === 0) this.#stopListening();
      },
    };
  }

  /** Who is missing there now need not have left. */
  doubt(name: string): void {
    this.#rooms.get(name)?.spared.failed();
  }

  /** `history`: another one after each restart and each failover, however quick. */
  readFrom(name: string, history: string): void {
    const room = this.#rooms.get(name);
    if (room === undefined || room.history === history) return;
    room.history = history;
    room.spared.failed();
  }

  #listen(): Disposable {
    const lookAtAll = (): void => {
      for (const room of this.#rooms.values()) room.look();
    };
    const hear = (name: string): void => this.#rooms.get(name)?.look();
    // After a failure, the next loop tries again.
    return this.#ears.listen(this.#channel, hear, () => this.#stopListening(), lookAtAll);
  }

  #stopListening(): void {
    this.#hints?.[Symbol.dispose]();
    this.#hints = undefined;
  }
}

class FollowedRoom {
  readonly followers: Set<See> = new Set();
  readonly #env: EngineEnv;
  readonly #name: string;
  readonly #read: () => Promise<View>;
  readonly spared: Spared = new Spared();
  history: string | undefined;
  /** Infinity: it has been said. */
  #failingSince: number | undefined;
  #timer: Disposable | undefined;
  /** It is read, or has just been. */
  #isBusy = false;
  #isDue = false;

  constructor(env: EngineEnv, name: string, read: () => Promise<View>) {
    this.#env = env;
    this.#name = name;
    this.#read = read;
  }

  look(): void {
    this.#isDue = true;
    if (!this.#isBusy) void this.#readNow();
  }

  stop(): void {
    this.#timer?.[Symbol.dispose]();
  }

  async #readNow(): Promise<void> {
    [this.#isBusy, this.#isDue] = [true, false];
    this.stop();
    const [followers, began] = [[...this.followers], this.#env.clock.monotonic()];
    const leftMs = (this.#failingSince ?? began) + FAILING_MS - began;
    // In two steps: a process that wakes hears its timers before its answers.
    const warnSoon = (): void => this.#after(HEARING_MS, () => this.#warn('the server is not responding'));
    if (Number.isFinite(leftMs)) this.#after(Math.max(leftMs - HEARING_MS, 0), warnSoon);
    // One that fails is made again a moment later.
    const view = await this.#read().then(
      (read) => this.spared.around(read, this.#env.clock.monotonic()),
      (error: unknown) => (error instanceof EngineError ? error : undefined),
    );
    this.stop();
    for (const see of followers) if (view !== undefined && this.followers.has(see)) see(view);
    if (this.followers.size === 0) return;
    if (view instanceof EngineError) this.#failed(view, began);
    else this.#failingSince = undefined;
    const restMs = Math.min(LOOK_MS, REST_FACTOR * (this.#env.clock.monotonic() - began));
    this.#after(restMs, () => {
      this.#isBusy = false;
      if (this.#isDue) this.look();
      else this.#after(LOOK_MS - restMs, () => this.look());
    });
  }

  #failed({ message }: EngineError, began: number): void {
    this.spared.failed();
    this.#failingSince ??= began;
    if (this.#env.clock.monotonic() - this.#failingSince >= FAILING_MS) this.#warn(message);
  }

  #warn(why: string): void {
    this.#failingSince = Number.POSITIVE_INFINITY;
    const what = `room "${this.#name}" could not be read for ${FAILING_MS / 1000} seconds, so its iterators are waiting`;
    process.emitWarning(`${what}: ${why}`, { code: 'QUORATE_UNAVAILABLE' });
  }

  #after(ms: number, work: () => void): void {
    this.#timer = this.#env.timers.at(Instant.add(this.#env.clock.monotonic(), ms), work);
  }
}
