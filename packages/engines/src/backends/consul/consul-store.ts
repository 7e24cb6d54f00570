/** Records and logs. A fenced write is one transaction that also checks the index of the lease's key. */

import type { Fence, LogStore, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { EngineError, leaseLost } from '../../runtime/errors/engine-error.ts';
import { type ConsulClient, type ConsulKey, lastOf, type Operation, type Outcome, type Verb } from './client.ts';
import type { ConsulLeases } from './consul-leases.ts';

interface StoreParts {
  readonly client: ConsulClient;
  readonly leases: ConsulLeases;
  readonly prefix: string;
}

const guardOf = (leases: ConsulLeases, { name, token }: Fence): Operation => ({
  Verb: 'check-index',
  Key: leases.keyOf(name),
  Index: Number(token),
});

/** Returns the key that the last operation wrote, or undefined if the transaction was refused. */
async function write(
  { client, leases }: StoreParts,
  operations: Operation[],
  under?: Fence,
): Promise<ConsulKey | undefined> {
  const guard = under && guardOf(leases, under);
  const outcome = await client.transact(...(guard === undefined ? [] : [guard]), ...operations);
  if ('keys' in outcome) return outcome.keys.at(-1);
  if (under !== undefined && outcome.failed === 0) throw leaseLost(under);
  return undefined;
}

/** Older servers accept no more operations in a transaction. */
const OPERATIONS_MAX = 64;

/** Leaves out keys that are hidden from the token, and all keys of a transaction in which a `get` finds nothing. */
async function readTogether(client: ConsulClient, Verb: Verb, keys: readonly string[]): Promise<ConsulKey[]> {
  const outcomes: Outcome[] = [];
  for (let at = 0; at < keys.length; at += OPERATIONS_MAX)
    outcomes.push(await client.transact(...keys.slice(at, at + OPERATIONS_MAX).map((Key) => ({ Verb, Key }))));
  return outcomes.flatMap((outcome) => ('keys' in outcome ? outcome.keys : []));
}

const decoded = ({ Value }: ConsulKey): Uint8Array => new Uint8Array(Buffer.from(Value ?? '', 'base64'));
const recordOf = (found: ConsulKey | undefined): StoredRecord | undefined =>
  found && { value: decoded(found), revision: BigInt(found.ModifyIndex) };

export class ConsulRecords implements RecordStore {
  readonly #parts: StoreParts;
  readonly #prefix: string;

  constructor(parts: StoreParts) {
    this.#parts = parts;
    this.#prefix = `${parts.prefix}/record/`;
  }

  async get(key: string, after?: Fence): Promise<StoredRecord | undefined> {
    const Key = this.#prefix + key;
    const present = await (after === undefined ? this.#parts.client.read(Key) : this.#readAfter(Key, after));
    return recordOf(present);
  }

  async getEach(keys: readonly string[]): Promise<(StoredRecord | undefined)[]> {
    const paths = keys.map((key) => this.#prefix + key);
    const found = await readTogether(this.#parts.client, 'get', paths);
    const read = async (path: string): Promise<[StoredRecord | undefined]> => [
      recordOf(found.find(({ Key }) => Key === path) ?? (await this.#parts.client.read(path))),
    ];
    return (await readEach(paths, read)).flat();
  }

  /**
   * Also checks the lease, because a leader that was paused and deposed briefly serves even `consistent` reads from its
   * old state.
   */
  async #readAfter(Key: string, after: Fence): Promise<ConsulKey | undefined> {
    const { client, leases } = this.#parts;
    const outcome = await client.transact(guardOf(leases, after), { Verb: 'get', Key });
    if ('keys' in outcome) return lastOf(outcome.keys, Key);
    if (outcome.failed > 0) return undefined;
    const message = `Consul: the server that responded does not know the lease ${after.name}: try again`;
    throw new EngineError('unavailable', message, { outcome: 'not-applied' });
  }

  async put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
  ): Promise<{ stored: boolean; revision: bigint }> {
    const own = { Key: this.#prefix + key, Index: Number(ifRevision) };
    if (value !== undefined) {
      // A write that changes nothing keeps the key's index but reports a new one. Changing the flags prevents that.
      const operation = { Verb: 'cas', Value: value.toBase64(), Flags: own.Index, ...own } as const;
      const written = await write(this.#parts, [operation], under);
      if (written !== undefined) return { stored: true, revision: BigInt(written.ModifyIndex) };
    } else if (ifRevision > 0n) {
      // A deletion alone succeeds on a missing key too, and returns nothing.
      const operations = (['check-index', 'delete-cas'] as const).map((Verb) => ({ Verb, ...own }));
      if ((await write(this.#parts, operations, under)) !== undefined) return { stored: true, revision: 0n };
    } else if (under !== undefined) await write(this.#parts, [], under);
    const revision = (await this.get(key))?.revision ?? 0n;
    return { stored: value === undefined && ifRevision === 0n && revision === 0n, revision };
  }

  async list(prefix: string): Promise<readonly { key: string; revision: bigint }[]> {
    const found = await this.#parts.client.readAll(this.#prefix + prefix);
    return found.map(({ Key, ModifyIndex }) => ({
      key: Key.slice(this.#prefix.length),
      revision: BigInt(ModifyIndex),
    }));
  }

  async keys(prefix: string): Promise<readonly string[]> {
    return (await this.#parts.client.keys(this.#prefix + prefix)).map((key) => key.slice(this.#prefix.length));
  }
}

export class ConsulLogs implements LogStore {
  readonly #parts: StoreParts;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  async append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean> {
    const operations: Operation[] = [
      { Verb: 'cas', Key: this.#keyOf(log, position), Value: entry.toBase64(), Index: 0 },
    ];
    // Fails the transaction if the previous entry is missing.
    if (position > 0n) operations.unshift({ Verb: 'get', Key: this.#keyOf(log, position - 1n) });
    return (await write(this.#parts, operations, under)) !== undefined;
  }

  async remove(log: string, under?: Fence): Promise<void> {
    await write(this.#parts, [{ Verb: 'delete-tree', Key: this.#keyOf(log) }], under);
  }

  /** Consul can read only one entry or the whole log. */
  async read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]> {
    const first = this.#keyOf(log, 0n);
    const outcome = await this.#parts.client.transact(
      { Verb: 'get-tree', Key: this.#keyOf(log) },
      { Verb: 'get', Key: first },
    );
    if ('failed' in outcome) return [];
    // Throws if the log is hidden from this token. A saga whose journal looks empty would be dropped.
    lastOf(outcome.keys, first);
    // Some tools create keys for folders.
    const entries = outcome.keys.slice(0, -1).filter(({ Key }) => !Key.endsWith('/'));
    return entries.slice(Number(from), Number(from) + Math.max(0, limit)).map(decoded);
  }

  async readEach(logs: readonly string[], limit: number): Promise<(readonly Uint8Array[])[]> {
    const folders = logs.map((log) => this.#keyOf(log));
    const found = await readTogether(this.#parts.client, 'get-tree', folders);
    return readEach(logs, async (log) => {
      const folder = this.#keyOf(log);
      // A log may be asked for twice.
      const own = new Map(found.filter(({ Key }) => Key.startsWith(folder)).map((entry) => [entry.Key, entry]));
      // `read` tells an empty log from one that is hidden.
      if (!own.has(this.#keyOf(log, 0n))) return this.read(log, 0n, limit);
      const entries = [...own.values()].filter(({ Key }) => !Key.endsWith('/'));
      return entries.slice(0, Math.max(0, limit)).map(decoded);
    });
  }

  /** Positions are zero-padded, so that keys sort in log order. */
  #keyOf(log: string, position?: bigint): string {
    const digits = position === undefined ? '' : String(position).padStart(20, '0');
    return `${this.#parts.prefix}/log/${encodeURIComponent(log)}/${digits}`;
  }
}
