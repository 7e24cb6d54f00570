/**
 * Keeps this process's copy of the directory current, and writes its changes. One level-triggered loop does both: it
 * reads the directory, ends expired leases, and stores whatever differs from the desired state.
 */
import { type ActorShardFence, EngineError } from '@quorate/engines';
import { IDLE_POLL_MS, isOutage, randomId, sleepUnlessAborted } from '@quorate/engines/internal';
import { makeSharedKey } from '@quorate/env/node';
import { reasonOf } from '@quorate/patterns/base';
import type { Scope } from '../runtime/scope.ts';
import {
  applyChange,
  type Directory,
  decodeDirectory,
  emptyDirectory,
  encodeDirectory,
  isHost,
  type Member,
} from './directory.ts';
import { decodeLease, LeaseObserver, type LeaseReading } from './process-lease.ts';
import { directoryKey, groupPrefix, leaseKey } from './record-keys.ts';

export interface MembershipOwner {
  /** The entry that this process should have, or undefined while it has no lease. */
  self(): Member | undefined;
  /** The shards that this process has stopped serving. */
  released(): readonly ActorShardFence[];
  isConnected(member: Member): boolean;
  /** Called after each successful read or write. `isOwnChange` is true after a write. */
  observed(directory: Directory, isOwnChange: boolean): void;
}

const POLL_MAX_MS = 500;
/** Requests for a refresh can arrive with every call. */
const GAP_MIN_MS = 10;

/** A group with more records than this lists them by itself. */
const LISTED_MAX = 1000;

type Listing = readonly { readonly key: string; readonly revision: bigint }[];

const isSame = (a: Listing, b: Listing): boolean =>
  a.length === b.length && a.every(({ key, revision }, at) => key === b[at]!.key && revision === b[at]!.revision);

/** Only a simulation, which has no encryption, takes it from its seed. */
const newSecret = ({ env }: Scope): string => ('secured' in env ? makeSharedKey() : randomId(env));

export class Membership {
  readonly #scope: Scope;
  readonly #observer: LeaseObserver;
  #directory: Directory;
  #revision = 0n;
  #listed: Listing = [];
  /** Aborted to end the pause between two rounds. */
  #refresh = new AbortController();
  /** Aborted to end the minimum gap as well. */
  #hurry = new AbortController();
  /** The keys of the group's records, as of the last round. */
  recordKeys: readonly string[] = [];
  /** The error of the last round, if it failed. */
  lastError: unknown;

  constructor(scope: Scope) {
    this.#scope = scope;
    this.#observer = new LeaseObserver(scope.settings.leaseMs);
    this.#directory = this.#newDirectory(scope.settings.shards, newSecret(scope));
  }

  get directory(): Directory {
    return this.#directory;
  }

  /** The number of times that a member has been seen to renew its lease. */
  renewalsOf(member: string): number {
    return this.#observer.leases.get(member)?.renewals ?? 0;
  }

  /** Whether a lease has gone without a renewal for its whole duration. */
  hasExpired(id: string): boolean {
    const { env, settings } = this.#scope;
    const lease = this.#observer.leases.get(id);
    if (lease === undefined) return false;
    const leaseMs = lease.leaseMs ?? this.#directory.members.find((member) => member.id === id)?.leaseMs;
    return env.clock.monotonic() - lease.since >= (leaseMs ?? settings.leaseMs);
  }

  /** False if the member's lease has ended, or has expired by the backend's clock. */
  async mayBeAlive({ id, leaseMs }: Member): Promise<boolean> {
    const { records, settings, request, readClock } = this.#scope;
    const serverTime = readClock && (await request('reading the server time', readClock));
    const stored = await request('reading a lease', () => records.get(leaseKey(settings.group, id)));
    if (stored === undefined) return false;
    return serverTime === undefined || serverTime - decodeLease(stored.value).renewedAt < leaseMs;
  }

  /** Reads the directory, and creates it if this is the group's first start. */
  async open(): Promise<void> {
    while (!(await this.#read()) && !(await this.#write(this.#directory)));
  }

  /** Starts the next round early. */
  refresh(): void {
    this.#refresh.abort(null);
  }

  /** Starts the next round without any timer, because this process has a change to store. */
  publish(): void {
    this.#hurry.abort(null);
    this.refresh();
  }

  /** Runs until the scope is stopped. */
  async run(owner: MembershipOwner): Promise<void> {
    const { env, settings, stopped, warn } = this.#scope;
    const pollMs = Math.min(POLL_MAX_MS, settings.leaseMs / 8);
    let listing: Listing | undefined;
    while (!stopped.aborted) {
      if (this.#refresh.signal.aborted) this.#refresh = new AbortController();
      if (this.#hurry.signal.aborted) this.#hurry = new AbortController();
      try {
        await this.#round(owner, listing);
        this.lastError = undefined;
      } catch (error) {
        this.lastError = error;
        // The coordinator reports outages itself.
        if (!isOutage(error))
          warn('QUORATE_ACTORS', 'directory', `cannot update the directory of the actors: ${reasonOf(error)}`);
      }
      if (this.lastError === undefined) await sleepUnlessAborted(env, GAP_MIN_MS, stopped, this.#hurry.signal);
      else await sleepUnlessAborted(env, pollMs / 2, stopped);
      listing = undefined;
      if (this.#isSettled(owner)) listing = await this.#waitForListing(pollMs);
      else await sleepUnlessAborted(env, pollMs, stopped, this.#refresh.signal);
    }
  }

  /** Whether no process is joining or leaving, so that the wait loop can list the records along with its other work. */
  #isSettled(owner: MembershipOwner): boolean {
    const { members } = this.#directory;
    const id = owner.self()?.id;
    if (!this.#scope.waitLoop.isShared || this.lastError !== undefined) return false;
    return (
      members.some((member) => member.id === id) &&
      members.every(({ status }) => status === 'active' || status === 'client')
    );
  }

  /** Returns undefined if the next round must list the records itself. */
  async #waitForListing(minMs: number): Promise<Listing | undefined> {
    const { env, settings, stopped, waitLoop, isInProcess } = this.#scope;
    const { members } = this.#directory;
    const expiries = members.map(({ id, leaseMs }) => (this.#observer.leases.get(id)?.since ?? 0) + leaseMs);
    const answer = await waitLoop.wait(
      { kind: 'records', prefix: groupPrefix(settings.group), limit: LISTED_MAX },
      {
        pollMs: Math.min(IDLE_POLL_MS, settings.leaseMs / 8),
        maxMs: members.length > 1 ? Math.max(minMs, Math.min(...expiries) - env.clock.monotonic()) : Infinity,
        // A round also checks the connections to other machines, which change without a write.
        isDue: ({ records = [] }) => !isInProcess || !isSame(records, this.#listed),
        signals: [stopped, this.#refresh.signal],
      },
    );
    return this.#refresh.signal.aborted || answer?.records?.length === LISTED_MAX ? undefined : answer?.records;
  }

  /** Removes a member that has stopped serving. Call it after `run` has ended. */
  async leave(member: string): Promise<void> {
    for (;;) {
      const next = applyChange(
        this.#directory,
        { self: undefined, removed: [member], released: [] },
        this.#scope.now(),
      );
      if (await this.#write(next)) return;
      await this.#read();
    }
  }

  async #round(owner: MembershipOwner, listing: Listing | undefined): Promise<void> {
    const { env, records, settings, request, stopped } = this.#scope;
    const listed =
      listing ??
      (await request('listing the processes of the actors', () => records.list(groupPrefix(settings.group))));
    this.#listed = listed;
    const prefix = leaseKey(settings.group, '');
    const leases = listed.filter(({ key }) => key.startsWith(prefix));
    const revisions = new Map(leases.map(({ key, revision }) => [key.slice(prefix.length), revision]));
    const readings = await this.#readNewLeases(revisions, owner);
    this.#observer.observe(revisions, readings, env.clock.monotonic());
    this.recordKeys = listed.map(({ key }) => key);
    const revision = listed.find(({ key }) => key === directoryKey(settings.group))?.revision;
    if (revision !== this.#revision) await this.#read();
    const removed = await this.#endExpiredLeases();
    while (!stopped.aborted) {
      owner.observed(this.#directory, false);
      const self = owner.self();
      // This process learns only at its next renewal that its lease has ended, and must not rejoin with it meanwhile.
      const hasLease = self !== undefined && this.#observer.leases.has(self.id) && !removed.includes(self.id);
      const change = { self: hasLease ? self : undefined, removed, released: owner.released() };
      const next = applyChange(this.#directory, change, this.#scope.now());
      if (next === this.#directory) return;
      if (await this.#write(next)) return stopped.aborted ? undefined : owner.observed(next, true);
      await this.#read();
    }
  }

  /** After an outage, a process that is still connected gets a whole lease to renew, like this one. */
  async #readNewLeases(
    revisions: ReadonlyMap<string, bigint>,
    owner: MembershipOwner,
  ): Promise<Map<string, LeaseReading>> {
    const { env, records, settings, request, readClock } = this.#scope;
    const readings = new Map<string, LeaseReading>();
    const [now, self] = [env.clock.monotonic(), owner.self()?.id];
    const ids = [...revisions.keys()].filter((id) => id !== self && !this.#observer.isKnown(id, now));
    if (ids.length === 0) return readings;
    const serverTime = readClock && (await request('reading the server time', readClock));
    const read = async (id: string): Promise<void> => {
      const stored = await request('reading a lease', () => records.get(leaseKey(settings.group, id)));
      if (stored === undefined) return;
      const { renewedAt, leaseMs } = decodeLease(stored.value);
      const isConnected = this.#directory.members.some((member) => member.id === id && owner.isConnected(member));
      const isDated = serverTime !== undefined && stored.revision === revisions.get(id) && !isConnected;
      readings.set(id, { ageMs: isDated ? Math.max(0, serverTime - renewedAt) : 0, leaseMs });
    };
    await Promise.all(ids.map(read));
    return readings;
  }

  /** Returns the members whose leases have ended. A client ends only those of other clients. */
  async #endExpiredLeases(): Promise<string[]> {
    const { records, settings, request } = this.#scope;
    const { members } = this.#directory;
    const { leases } = this.#observer;
    const ended: string[] = [];
    for (const [id, { revision }] of leases) {
      const isClient = members.some((member) => member.id === id && !isHost(member));
      if (!this.hasExpired(id) || (settings.clientOnly && !isClient)) continue;
      const end = (): Promise<{ revision: bigint }> => records.put(leaseKey(settings.group, id), undefined, revision);
      if ((await request('ending an expired lease', end)).revision === 0n) ended.push(id);
    }
    // The listing may be older than the directory, so a member that it lacks may have just joined.
    for (const { id } of members.filter(({ id }) => !leases.has(id)))
      if ((await request('reading a lease', () => records.get(leaseKey(settings.group, id)))) === undefined)
        ended.push(id);
    return ended;
  }

  #newDirectory(shards: number, secret: string): Directory {
    return { ...emptyDirectory(shards, secret), isProvisional: this.#scope.settings.clientOnly || undefined };
  }

  /** Returns false if the directory has yet to be stored. A client accepts any number of shards. */
  async #read(): Promise<boolean> {
    const { records, settings, request } = this.#scope;
    const stored = await request('reading the directory of the actors', () =>
      records.get(directoryKey(settings.group)),
    );
    // If the backend has lost the record, it is recreated with the secret that the connections already use.
    const found = stored ? decodeDirectory(stored.value) : this.#newDirectory(settings.shards, this.#directory.secret);
    const isAdopted = found.isProvisional === true && !settings.clientOnly;
    const directory = isAdopted ? { ...emptyDirectory(settings.shards, found.secret), members: found.members } : found;
    if (directory.shards.length !== settings.shards && !settings.clientOnly) {
      const message = `the actor group ${settings.group} has ${directory.shards.length} shards, but this process is configured for ${settings.shards}: the number cannot be changed`;
      throw new EngineError('mismatch', message);
    }
    this.#directory = directory;
    this.#revision = stored?.revision ?? 0n;
    return stored !== undefined && !isAdopted;
  }

  /** Returns false if another process has changed the directory first. */
  async #write(directory: Directory): Promise<boolean> {
    const { records, settings, request } = this.#scope;
    const put = (): Promise<{ stored: boolean; revision: bigint }> =>
      records.put(directoryKey(settings.group), encodeDirectory(directory), this.#revision);
    const { stored, revision } = await request('updating the directory of the actors', put);
    if (!stored) return false;
    this.#directory = directory;
    this.#revision = revision;
    return true;
  }
}
