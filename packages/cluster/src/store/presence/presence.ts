/**
 * Who is here: entries that last as long as the process that made them. They are data like any other, so whoever hears of a process hears of its entries; whether they count
 * is decided by each process for itself, from what it knows of the others.
 */
import { Instant, wellFormedKey } from '@quorate/patterns/base';
import { frozenJson, type Json, latestFirst } from '@quorate/patterns/crdt';
import type { Members } from '../../membership/index.ts';
import { CoreError } from '../../protocol/errors.ts';
import { MapStore } from '../api/stores.ts';
import { mapType, registerType, type States } from '../records/kinds.ts';
import { PRESENCE } from '../records/records.ts';
import type { StoreHost } from '../store-host.ts';
import { type Kept, type PresenceChange, type PresenceEntry, Roster } from './roster.ts';

/** Entries of a process that has been gone for so long are taken away. Should it come back, it makes them anew. */
const FORGET_MS = 600_000;

/** Between looks at all rooms, also those that nobody asks for any more. */
const SWEEP_MS = FORGET_MS / 2;

/** More go when others hear that their process has left: one by one they would take the time of its last writes. */
const LEAVING_MAX = 2000;

/** `names`: of the entries that may have changed; undefined when that can be any. */
type Listener = (names: readonly string[] | undefined) => void;

class Rooms extends MapStore {
  get all(): string[] {
    return this.held;
  }

  names(room: string): string[] {
    return mapType.keys(this.state(room));
  }

  entry(room: string, name: string): Kept | undefined {
    const found = mapType.get(this.state(room), name);
    return found && (latestFirst(registerType.value(found))[0] as unknown as Kept);
  }
}

/** All rooms of one process. */
export class Presences {
  readonly #host: StoreHost;
  readonly #members: Members;
  readonly #rooms: Rooms;
  /** What this process has said, by room, then by id. */
  readonly #own: Map<string, Map<string, Kept>> = new Map();
  /** Since when processes have not been there. */
  readonly #gone: Map<string, Instant> = new Map();
  /** By room. */
  readonly #listeners: Map<string, Set<Listener>> = new Map();
  #sweeping: Disposable | undefined;
  #isClosed = false;

  constructor(host: StoreHost, members: Members) {
    this.#host = host;
    this.#members = members;
    this.#rooms = new Rooms(host, PRESENCE, { waitForDisk: false });
    host.records.onChange(PRESENCE, (room, _before, change) => {
      const { part, entries } = (change as States['map']).store;
      const names = part ? entries.keys() : undefined;
      this.#repeat(room, names).catch(unlessStopped);
      for (const listener of this.#listeners.get(room) ?? []) listener(names);
    });
    members.onRenewed(() => void this.#renew().catch(unlessStopped));
    members.onChange(({ member }) => {
      if (members.others.has(member)) this.#gone.delete(member);
      else this.#gone.set(member, this.#gone.get(member) ?? host.monotonic());
      for (const [room, listeners] of this.#listeners) {
        const names = this.#rooms.names(room).filter((name) => name.startsWith(`${member} `));
        if (names.length > 0) for (const listener of listeners) listener(names);
      }
      this.#sweepLater();
    });
    host.whileThere(PRESENCE, () => ({ [Symbol.dispose]: () => this.#close() }));
  }

  #close(): void {
    this.#isClosed = true;
    this.#sweeping?.[Symbol.dispose]();
  }

  #sweepLater(): void {
    if (this.#isClosed) return;
    this.#sweeping ??= this.#host.timers.at(Instant.add(this.#host.monotonic(), SWEEP_MS), () => {
      this.#sweeping = undefined;
      for (const room of this.#rooms.all) this.#sweep(room);
    });
  }

  #sweep(room: string): void {
    for (const name of this.#rooms.names(room)) {
      const kept = this.#rooms.entry(room, name);
      if (kept === undefined || this.#members.isThere(kept.member, kept.run)) continue;
      // It may have gone before this process came.
      if (!this.#gone.has(kept.member) && !this.#members.others.has(kept.member))
        this.#gone.set(kept.member, this.#host.monotonic());
      if (this.#isForgotten(kept)) this.#rooms.remove(room, name).catch(unlessStopped);
      else this.#sweepLater();
    }
  }

  /** What was said under the epoch before counts no more. */
  async #renew(): Promise<void> {
    const said = [...this.#own].flatMap(([room, own]) => [...own.values()].map((kept) => ({ room, ...kept })));
    await Promise.all(
      said.flatMap(({ room, id, data, atMs }) => [this.leave(room, id), this.join(room, id, data, atMs)]),
    );
  }

  async join(room: string, id: string, data: Json, atMs: number = this.#afterAll(room, id)): Promise<void> {
    this.#host.expectOpen();
    const { self: member, epoch: run } = this.#members;
    const kept: Kept = { member, run, id, data, atMs };
    // Refused now or never: it is said again where nobody hears of an error.
    frozenJson(kept, 'data');
    this.#own.set(room, (this.#own.get(room) ?? new Map<string, Kept>()).set(id, kept));
    await this.#say(room, kept);
  }

  async leave(room: string, id: string): Promise<void> {
    const own = this.#own.get(room);
    const kept = own?.get(id);
    if (own === undefined || kept === undefined) return;
    own.delete(id);
    if (own.size === 0) this.#own.delete(room);
    await this.#rooms.remove(room, nameOf(kept));
  }

  /** Before the process leaves: others need not wait until they miss it. */
  async leaveAll(): Promise<void> {
    const all = [...this.#own].flatMap(([room, own]) => [...own.keys()].map((id) => [room, id] as const));
    if (all.length <= LEAVING_MAX) await Promise.all(all.map(([room, id]) => this.leave(room, id)));
  }

  /** Sorted by id. */
  list(room: string): readonly PresenceEntry[] {
    const attendance = this.#attendance();
    this.#look(room, attendance, this.#rooms.names(room));
    return attendance.takeChange().joined;
  }

  /** All that changes in one turn is told at once. */
  follow(room: string): AsyncIterableIterator<PresenceChange> {
    this.#host.expectOpen();
    const attendance = this.#attendance();
    const listeners = this.#listeners.get(room) ?? new Set();
    const feed = this.#host.feed<PresenceChange>(`presence "${room}"`, () => {
      listeners.delete(hear);
      if (listeners.size === 0) this.#listeners.delete(room);
    });
    const heard: (readonly string[] | undefined)[] = [];
    const tell = (): void => {
      const some = heard.splice(0);
      const isAny = some.includes(undefined);
      this.#look(
        room,
        attendance,
        isAny ? [...attendance.names, ...this.#rooms.names(room)] : (some.flat() as string[]),
      );
      const change = attendance.takeChange();
      if (change.joined.length + change.left.length + change.changed.length > 0) feed.push(change);
    };
    const hear: Listener = (names) => {
      if (heard.push(names) === 1) void Promise.resolve().then(tell);
    };
    this.#listeners.set(room, listeners.add(hear));
    this.#look(room, attendance, this.#rooms.names(room));
    feed.push(attendance.takeChange());
    return feed;
  }

  /** Now, but later than all that is known to have been said of `id`: clocks differ. */
  #afterAll(room: string, id: string): number {
    let atMs = Math.floor(this.#host.wallMs());
    for (const member of [this.#members.self, ...this.#members.others]) {
      const kept = this.#rooms.entry(room, nameOf({ member, run: this.#members.epochOf(member) ?? 0, id }));
      if (kept !== undefined) atMs = Math.max(atMs, kept.atMs + (member === this.#members.self ? 0 : 1));
    }
    return atMs;
  }

  #attendance(): Roster {
    return new Roster(({ member, run }) => this.#members.isThere(member, run));
  }

  #look(room: string, attendance: Roster, names: readonly string[]): void {
    for (const name of new Set(names)) {
      const kept = this.#rooms.entry(room, name);
      attendance.note(name, kept);
      if (kept !== undefined && this.#isForgotten(kept)) this.#rooms.remove(room, name).catch(unlessStopped);
    }
  }

  #isForgotten({ member, run }: Kept): boolean {
    if (this.#members.isThere(member, run)) return false;
    // A later run has taken its place.
    if (this.#members.knows(member, run + 1)) return true;
    const since = this.#gone.get(member);
    return since !== undefined && this.#host.monotonic() >= Instant.add(since, FORGET_MS);
  }

  #say(room: string, kept: Kept): Promise<void> {
    return this.#rooms.set(room, nameOf(kept), kept as unknown as Json);
  }

  /** Says again what somebody has taken away who could not reach this process. */
  async #repeat(room: string, names: readonly string[] | undefined): Promise<void> {
    if (!this.#own.has(room)) return;
    // Not within the change that is being told.
    await undefined;
    const own = this.#own.get(room) ?? new Map<string, Kept>();
    const concerned = names === undefined ? [...own.values()] : names.flatMap((name) => own.get(idIn(name)) ?? []);
    const missing = concerned.filter((kept) => this.#rooms.entry(room, nameOf(kept)) === undefined);
    await Promise.all(missing.map((kept) => this.#say(room, kept)));
  }
}

/**
 * Tracks the participants of a room across all processes. A participant leaves automatically when its process ends.
 *
 * @example
 * const lobby = node.presence('lobby');
 * await lobby.join('ann', { status: 'away' });
 * for await (const { joined, left } of lobby) console.log(joined, left);
 */
export class Presence<T = Json> {
  readonly #presences: Presences;
  /** The room's name. */
  readonly name: string;

  constructor(presences: Presences, name: string) {
    this.#presences = presences;
    this.name = name;
  }

  /**
   * Adds a participant with optional JSON `data`, until {@link leave} or until this process ends. Joining again
   * replaces the data.
   */
  async join(id: string, data?: T): Promise<void> {
    await this.#presences.join(this.name, wellFormedKey(id, 'an id'), frozenJson(data ?? null, 'data'));
  }

  /** Removes a participant that joined in this process. It stays if it has also joined in another one. */
  async leave(id: string): Promise<void> {
    await this.#presences.leave(this.name, wellFormedKey(id, 'an id'));
  }

  /** Returns the current participants, sorted by id. */
  async list(): Promise<PresenceEntry<T>[]> {
    return [...this.#presences.list(this.name)] as PresenceEntry<T>[];
  }

  /** Yields the current participants as `joined`, even if there are none, and then every change. */
  [Symbol.asyncIterator](): AsyncIterableIterator<PresenceChange<T>> {
    return this.#presences.follow(this.name) as AsyncIterableIterator<PresenceChange<T>>;
  }
}

/** What a process still does for others while it leaves need not succeed. */
function unlessStopped(error: unknown): void {
  if (!(error instanceof CoreError && error.code === 'stopped')) throw error;
}

function nameOf({ member, run, id }: Pick<Kept, 'member' | 'run' | 'id'>): string {
  return `${member} ${run} ${id}`;
}

function idIn(name: string): string {
  return name.slice(name.indexOf(' ', name.indexOf(' ') + 1) + 1);
}
