/** Records and logs. A write under a lease is one transaction with the question whether its key is still as that lease has left it. */

import type { Fence, LogStore, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { EngineError, leaseLost } from '../../runtime/errors/engine-error.ts';
import { type ConsulClient, type ConsulKey, lastOf, type Operation } from './client.ts';
import type { ConsulLeases } from './consul-leases.ts';

interface Place {
  readonly client: ConsulClient;
  readonly leases: ConsulLeases;
  readonly prefix: string;
}

const guardOf = (leases: ConsulLeases, { name, token }: Fence): Operation => ({
  Verb: 'check-index',
  Key: leases.keyOf(name),
  Index: Number(token),
});

/** What the last operation left there; undefined when one of them was refused, and none carried out. */
async function write(
  { client, leases }: Place,
  operations: Operation[],
  under?: Fence,
): Promise<ConsulKey | undefined> {
  const guard = under && guardOf(leases, under);
  const outcome = await client.transact(...(guard === undefined ? [] : [guard]), ...operations);
  if ('keys' in outcome) return outcome.keys.at(-1);
  if (under !== undefined && outcome.failed === 0) throw leaseLost(under);
  return undefined;
}

const encoded = (value: Uint8Array): string => Buffer.from(value).toString('base64');
const decoded = ({ Value }: ConsulKey): Uint8Array => new Uint8Array(Buffer.from(Value ?? '', 'base64'));

export class ConsulRecords implements RecordStore {
  readonly #place: Place;
  readonly #prefix: string;

  constructor(place: Place) {
    this.#place = place;
    this.#prefix = `${place.prefix}/record/`;
  }

  async get(key: string, after?: Fence): Promise<StoredRecord | undefined> {
    const Key = this.#prefix + key;
    const present = await (after === undefined ? this.#place.client.read(Key) : this.#readAfter(Key, after));
    return present && { value: decoded(present), revision: BigInt(present.ModifyIndex) };
  }

  /** A leader that has stood still and been replaced answers even `consistent` reads from its old state for a moment. */
  async #readAfter(Key: string, after: Fence): Promise<ConsulKey | undefined> {
    const { client, leases } = this.#place;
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
      // A write that changes nothing leaves the index as it was, and answers with a new one: the flags always change.
      const operation = { Verb: 'cas', Value: encoded(value), Flags: own.Index, ...own } as const;
      const written = await write(this.#place, [operation], under);
      if (written !== undefined) return { stored: true, revision: BigInt(written.ModifyIndex) };
    } else if (ifRevision > 0n) {
      // Deleting alone succeeds also where nothing is, and answers nothing.
      const operations = (['check-index', 'delete-cas'] as const).map((Verb) => ({ Verb, ...own }));
      if ((await write(this.#place, operations, under)) !== undefined) return { stored: true, revision: 0n };
    } else if (under !== undefined) await write(this.#place, [], under);
    const revision = (await this.get(key))?.revision ?? 0n;
    return { stored: value === undefined && ifRevision === 0n && revision === 0n, revision };
  }

  async list(prefix: string): Promise<readonly { key: string; revision: bigint }[]> {
    const found = await this.#place.client.readAll(this.#prefix + prefix);
    return found.map(({ Key, ModifyIndex }) => ({
      key: Key.slice(this.#prefix.length),
      revision: BigInt(ModifyIndex),
    }));
  }

  async keys(prefix: string): Promise<readonly string[]> {
    return (await this.#place.client.keys(this.#prefix + prefix)).map((key) => key.slice(this.#prefix.length));
  }
}

export class ConsulLogs implements LogStore {
  readonly #place: Place;

  constructor(place: Place) {
    this.#place = place;
  }

  async append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean> {
    const operations: Operation[] = [{ Verb: 'cas', Key: this.#keyOf(log, position), Value: encoded(entry), Index: 0 }];
    // Refused where there is none.
    if (position > 0n) operations.unshift({ Verb: 'get', Key: this.#keyOf(log, position - 1n) });
    return (await write(this.#place, operations, under)) !== undefined;
  }

  async remove(log: string, under?: Fence): Promise<void> {
    await write(this.#place, [{ Verb: 'delete-tree', Key: this.#keyOf(log) }], under);
  }

  /** Consul gives a whole log or one entry of it. */
  async read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]> {
    const first = this.#keyOf(log, 0n);
    const outcome = await this.#place.client.transact(
      { Verb: 'get-tree', Key: this.#keyOf(log) },
      { Verb: 'get', Key: first },
    );
    if ('failed' in outcome) return [];
    // Throws where it is hidden: a saga whose journal seems empty would be forgotten.
    lastOf(outcome.keys, first);
    // Tools make keys for folders.
    const entries = outcome.keys.slice(0, -1).filter(({ Key }) => !Key.endsWith('/'));
    return entries.slice(Number(from), Number(from) + Math.max(0, limit)).map(decoded);
  }

  /** Keys are in the order of their positions. */
  #keyOf(log: string, position?: bigint): string {
    const digits = position === undefined ? '' : String(position).padStart(20, '0');
    return `${this.#place.prefix}/log/${encodeURIComponent(log)}/${digits}`;
  }
}
