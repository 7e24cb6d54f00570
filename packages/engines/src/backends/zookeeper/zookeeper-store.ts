/**
 * Records and logs. A node's version restarts when it is recreated, so a late write could pass its check. Each record
 * therefore has a child with a random name, and a write checks both.
 */

import type { Fence, LogStore, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { leaseLost } from '../../runtime/errors/engine-error.ts';
import { nameOf, pathPart } from './path-segment.ts';
import type { Session, Sessions } from './session.ts';
import { type Change, Refused } from './wire.ts';
import type { ZooKeeperLeases } from './zookeeper-leases.ts';

export interface StoreParts {
  readonly sessions: Sessions;
  /**
   * Separate sessions for large requests, because a server may close the connection on one, failing everything in
   * flight.
   */
  readonly ofLarge: Sessions;
  readonly largeBytes: number;
  readonly leases: ZooKeeperLeases;
  readonly prefix: string;
  /** Returns 24 random hexadecimal digits. */
  readonly drawId: () => string;
}

/** The default TTL of locks, so any server that supports those also supports records. */
const SESSION_MS = 10_000;
/** Bounded, because renewals wait behind these reads. */
const CONCURRENT_READS = 500;
const ID_BYTES = 12;
/** The size of one deletion in a request, without its path. */
const DELETE_BYTES = 17;
const NOTHING = new Uint8Array(0);

const sessionsFor = ({ sessions, ofLarge, largeBytes }: StoreParts, value: Uint8Array = NOTHING): Sessions =>
  value.length > largeBytes ? ofLarge : sessions;

/** Applies all changes atomically, and returns undefined on a conflict. `parent` is created if a new node needs it. */
async function write(
  { leases }: StoreParts,
  session: Session,
  changes: readonly Change[],
  parent: string,
  under: Fence | undefined,
): Promise<bigint | undefined> {
  const holder = under && (await leases.find(session, under));
  if (under !== undefined && holder === undefined) throw leaseLost(under);
  const guard: Change[] = holder === undefined ? [] : [{ op: 'check', path: holder, version: -1 }];
  for (let attempt = 1; ; attempt++) {
    const { refused, zxid } = await session.multi([...guard, ...changes]);
    if (refused === undefined) return zxid;
    if (refused.at < guard.length) throw leaseLost(under!);
    const isFirst = refused.code === Refused.noNode && changes[refused.at - guard.length]?.op === 'create';
    if (!isFirst || attempt > 1) return undefined;
    await session.ensure(parent, 'persistent');
  }
}

interface Found extends StoredRecord {
  readonly child: string;
  readonly version: number;
}

export class ZooKeeperRecords implements RecordStore {
  readonly #parts: StoreParts;
  readonly #parent: string;

  constructor(parts: StoreParts) {
    this.#parts = parts;
    this.#parent = `${parts.prefix}/record`;
  }

  async get(key: string): Promise<StoredRecord | undefined> {
    const found = await this.#parts.sessions.on(SESSION_MS, (session) => this.#find(session, key));
    return found && { value: found.value, revision: found.revision };
  }

  async #find(session: Session, key: string): Promise<Found | undefined> {
    await session.sync();
    const found = await session.data(this.#pathOf(key));
    if (found === undefined) return undefined;
    const { data, stat } = found;
    const child = data.subarray(0, ID_BYTES).toHex();
    return { value: data.slice(ID_BYTES), revision: stat.changedBy, version: stat.version, child };
  }

  put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
  ): Promise<{ stored: boolean; revision: bigint }> {
    return sessionsFor(this.#parts, value).on(SESSION_MS, async (session) => {
      const present = await this.#find(session, key);
      if ((present?.revision ?? 0n) === ifRevision) {
        const changes = this.#changes(this.#pathOf(key), value, present);
        const revision = await write(this.#parts, session, changes, this.#parent, under);
        if (revision !== undefined) return { stored: true, revision: value === undefined ? 0n : revision };
      } else if (under !== undefined && (await this.#parts.leases.find(session, under)) === undefined)
        throw leaseLost(under);
      return { stored: false, revision: (await this.#find(session, key))?.revision ?? 0n };
    });
  }

  #changes(path: string, value: Uint8Array | undefined, present: Found | undefined): Change[] {
    const child = present?.child ?? this.#parts.drawId();
    const own = { path: `${path}/${child}`, version: -1 };
    if (value === undefined)
      return present === undefined
        ? []
        : [
            { op: 'delete', ...own },
            { op: 'delete', path, version: present.version },
          ];
    const data = Buffer.concat([Buffer.from(child, 'hex'), value]);
    if (present === undefined)
      return [
        { op: 'create', path, data },
        { op: 'create', path: own.path, data: NOTHING },
      ];
    return [
      { op: 'check', ...own },
      { op: 'setData', path, data, version: present.version },
    ];
  }

  async list(prefix: string): Promise<readonly { key: string; revision: bigint }[]> {
    return this.#parts.sessions.on(SESSION_MS, async (session) => {
      const keys = await this.#keys(session, prefix);
      const look = async (key: string): Promise<{ key: string; revision: bigint } | undefined> => {
        const stat = await session.stat(this.#pathOf(key));
        // The record may have been deleted meanwhile.
        return stat && { key, revision: stat.changedBy };
      };
      const found = await readEach(keys, look, CONCURRENT_READS);
      return found.sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)));
    });
  }

  keys(prefix: string): Promise<readonly string[]> {
    return this.#parts.sessions.on(SESSION_MS, (session) => this.#keys(session, prefix));
  }

  async #keys(session: Session, prefix: string): Promise<string[]> {
    await session.sync();
    const start = pathPart(prefix);
    return ((await session.children(this.#parent)) ?? []).filter((part) => part.startsWith(start)).map(nameOf);
  }

  #pathOf(key: string): string {
    return `${this.#parent}/${pathPart(key)}`;
  }
}

export class ZooKeeperLogs implements LogStore {
  readonly #parts: StoreParts;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean> {
    const path = this.#pathOf(log);
    const changes: Change[] = [{ op: 'create', path: `${path}/${position}`, data: entry }];
    if (position > 0n) changes.unshift({ op: 'check', path: `${path}/${position - 1n}`, version: -1 });
    return sessionsFor(this.#parts, entry).on(
      SESSION_MS,
      async (session) => (await write(this.#parts, session, changes, path, under)) !== undefined,
    );
  }

  read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]> {
    const path = this.#pathOf(log);
    return this.#parts.sessions.on(SESSION_MS, async (session) => {
      await session.sync();
      const count = (await session.stat(path))?.childCount ?? 0;
      const length = Math.max(0, Math.min(limit, count - Number(from)));
      const positions = Array.from({ length }, (_, i) => from + BigInt(i));
      const entries = await Promise.all(positions.map((position) => session.data(`${path}/${position}`)));
      return entries.flatMap((entry) => (entry === undefined ? [] : [entry.data]));
    });
  }

  remove(log: string, under?: Fence): Promise<void> {
    const path = this.#pathOf(log);
    const { sessions, ofLarge, largeBytes } = this.#parts;
    return sessions.on(SESSION_MS, async (session) => {
      for (let isGone = false; !isGone;) {
        await session.sync();
        const entries = await session.children(path);
        const paths = entries === undefined ? [] : [...entries.map((entry) => `${path}/${entry}`), path];
        const changes = paths.map((each) => ({ op: 'delete', path: each, version: -1 }) as const);
        const remove = (by: Session): Promise<bigint | undefined> => write(this.#parts, by, changes, path, under);
        const isLarge = paths.reduce((sum, each) => sum + each.length + DELETE_BYTES, 0) > largeBytes;
        // The transaction fails if an entry was appended meanwhile.
        isGone = (await (isLarge ? ofLarge.on(SESSION_MS, remove) : remove(session))) !== undefined;
      }
    });
  }

  #pathOf(log: string): string {
    return `${this.#parts.prefix}/log/${pathPart(log)}`;
  }
}
