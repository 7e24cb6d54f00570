/**
 * Presence entries last as long as the process that made them. They are replicated like any other data. Each process
 * decides for itself which entries count, from its own view of the membership.
 */

import { ANY, Instant, rejects, wellFormedKey } from '@quorate/patterns/base';
import { frozenJson, type Json, latestFirst } from '@quorate/patterns/crdt';
import type { Members } from '../../membership/index.ts';
import { CoreError } from '../../protocol/errors.ts';
import { checkCalls } from '../api/signatures.ts';
import { MapStore } from '../api/stores.ts';
import { mapType, registerType, type States } from '../records/kinds.ts';
import { PRESENCE } from '../records/records.ts';
import type { StoreHost } from '../store-host.ts';
import { type PresenceChange, type PresenceEntry, Roster, type StoredEntry } from './roster.ts';

/** The entries of a process that has been gone for this long are removed. If it comes back, it writes them again. */
const ABANDONED_MS = 600_000;

/** The interval between sweeps of all rooms, including those that are no longer read. */
const SWEEP_MS = ABANDONED_MS / 2;

/**
 * With more entries, removing each would delay the process's last writes. They disappear when the others learn that it
 * has left.
 */
const LEAVING_MAX = 2000;

/** `names` are the entries that may have changed, or undefined if any may have. */
type Listener = (names: readonly string[] | undefined) => void;

class Rooms extends MapStore {
  get all(): string[] {
    return this.held;
  }

  names(room: string): string[] {
    return mapType.keys(this.state(room));
  }

  entry(room: string, name: string): StoredEntry | undefined {
    const found = mapType.get(this.state(room), name);
    return found && (latestFirst(registerType.value(found))[0] as unknown as StoredEntry);
  }
}

/** All presence rooms of one process. */
export class Presences {
  readonly #host: StoreHost;
  readonly #members: Members;
  readonly #rooms: Rooms;
  /** This process's own entries, by room and id. */
  readonly #own: Map<string, Map<string, StoredEntry>> = new Map();
  /** The time since which each absent process has been gone. */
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
      this.#restoreOwn(room, names).catch(unlessStopped);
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
      const entry = this.#rooms.entry(room, name);
      if (entry === undefined || this.#members.isThere(entry.member, entry.run)) continue;
      // The process may have left before this one started.
      if (!this.#gone.has(entry.member) && !this.#members.others.has(entry.member))
        this.#gone.set(entry.member, this.#host.monotonic());
      if (this.#isAbandoned(entry)) this.#rooms.remove(room, name).catch(unlessStopped);
      else this.#sweepLater();
    }
  }

  /** Writes this process's entries again under its new epoch, because those of the old epoch no longer count. */
  async #renew(): Promise<void> {
    const entries = [...this.#own].flatMap(([room, own]) => [...own.values()].map((entry) => ({ room, ...entry })));
    await Promise.all(
      entries.flatMap(({ room, id, data, atMs }) => [this.leave(room, id), this.join(room, id, data, atMs)]),
    );
  }

  async join(room: string, id: string, data: Json, atMs: number = this.#nextTimestamp(room, id)): Promise<void> {
    this.#host.expectOpen();
    const { self: member, epoch: run } = this.#members;
    const entry: StoredEntry = { member, run, id, data, atMs };
    // Validate now, because the entry is later rewritten in the background, where an error would go unnoticed.
    frozenJson(entry, 'data');
    this.#own.getOrInsertComputed(room, () => new Map()).set(id, entry);
    await this.#write(room, entry);
  }

  async leave(room: string, id: string): Promise<void> {
    const own = this.#own.get(room);
    const entry = own?.get(id);
    if (own === undefined || entry === undefined) return;
    own.delete(id);
    if (own.size === 0) this.#own.delete(room);
    await this.#rooms.remove(room, nameOf(entry));
  }

  /** Called before the process stops, so that the others need not wait for failure detection. */
  async leaveAll(): Promise<void> {
    const all = [...this.#own].flatMap(([room, own]) => [...own.keys()].map((id) => [room, id] as const));
    if (all.length <= LEAVING_MAX) await Promise.all(all.map(([room, id]) => this.leave(room, id)));
  }

  /** Returns the participants, sorted by id. */
  list(room: string): readonly PresenceEntry[] {
    const roster = this.#roster();
    this.#update(room, roster, this.#rooms.names(room));
    return roster.takeChange().joined;
  }

  /** Changes within one tick are reported together. */
  follow(room: string): AsyncIterableIterator<PresenceChange> {
    this.#host.expectOpen();
    const roster = this.#roster();
    const listeners = this.#listeners.get(room) ?? new Set();
    const feed = this.#host.feed<PresenceChange>(`presence "${room}"`, () => {
      listeners.delete(listener);
      if (listeners.size === 0) this.#listeners.delete(room);
    });
    const pending: (readonly string[] | undefined)[] = [];
    const report = (): void => {
      const some = pending.splice(0);
      const isAny = some.includes(undefined);
      this.#update(room, roster, isAny ? [...roster.names, ...this.#rooms.names(room)] : (some.flat() as string[]));
      const change = roster.takeChange();
      if (change.joined.length + change.left.length + change.changed.length > 0) feed.push(change);
    };
    const listener: Listener = (names) => {
      if (pending.push(names) === 1) void Promise.resolve().then(report);
    };
    this.#listeners.set(room, listeners.add(listener));
    this.#update(room, roster, this.#rooms.names(room));
    feed.push(roster.takeChange());
    return feed;
  }

  /** Returns the current time, or a later one than any known entry for `id` if clocks differ. */
  #nextTimestamp(room: string, id: string): number {
    let atMs = Math.floor(this.#host.wallMs());
    for (const member of [this.#members.self, ...this.#members.others]) {
      const entry = this.#rooms.entry(room, nameOf({ member, run: this.#members.epochOf(member) ?? 0, id }));
      if (entry !== undefined) atMs = Math.max(atMs, entry.atMs + (member === this.#members.self ? 0 : 1));
    }
    return atMs;
  }

  #roster(): Roster {
    return new Roster(({ member, run }) => this.#members.isThere(member, run));
  }

  #update(room: string, roster: Roster, names: readonly string[]): void {
    for (const name of new Set(names)) {
      const entry = this.#rooms.entry(room, name);
      roster.note(name, entry);
      if (entry !== undefined && this.#isAbandoned(entry)) this.#rooms.remove(room, name).catch(unlessStopped);
    }
  }

  #isAbandoned({ member, run }: StoredEntry): boolean {
    if (this.#members.isThere(member, run)) return false;
    // A later run of the process has replaced this one.
    if (this.#members.knows(member, run + 1)) return true;
    const since = this.#gone.get(member);
    return since !== undefined && this.#host.monotonic() >= Instant.add(since, ABANDONED_MS);
  }

  #write(room: string, entry: StoredEntry): Promise<void> {
    return this.#rooms.set(room, nameOf(entry), entry as unknown as Json);
  }

  /** Restores own entries that were removed by a process that could not reach this one. */
  async #restoreOwn(room: string, names: readonly string[] | undefined): Promise<void> {
    if (!this.#own.has(room)) return;
    // Do not write from inside a change notification.
    await undefined;
    const own = this.#own.get(room) ?? new Map<string, StoredEntry>();
    const concerned = names === undefined ? [...own.values()] : names.flatMap((name) => own.get(idIn(name)) ?? []);
    const missing = concerned.filter((entry) => this.#rooms.entry(room, nameOf(entry)) === undefined);
    await Promise.all(missing.map((entry) => this.#write(room, entry)));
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
  static {
    checkCalls(
      Presence,
      {
        join: rejects(ANY, ANY),
        leave: rejects(ANY),
        list: rejects(),
      },
      'room',
    );
  }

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

/** Ignores the failure of background work during shutdown. */
function unlessStopped(error: unknown): void {
  if (!(error instanceof CoreError && error.code === 'stopped')) throw error;
}

function nameOf({ member, run, id }: Pick<StoredEntry, 'member' | 'run' | 'id'>): string {
  return `${member} ${run} ${id}`;
}

function idIn(name: string): string {
  return name.slice(name.indexOf(' ', name.indexOf(' ') + 1) + 1);
}
