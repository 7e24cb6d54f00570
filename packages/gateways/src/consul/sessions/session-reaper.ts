/**
 * Ends the sessions whose checks have failed, and releases the locks of sessions that have ended. Until then such a
 * lock still counts as held, so a delay never admits a second holder.
 */
import { toBytes, toText } from '@quorate/cluster/client';
import type { Core, KeyValue, TxnOperation, TxnRequest } from '@quorate/cluster/core';
import type { InstanceTable } from '../../discovery/instance-table.ts';
import { PrefixFeed } from '../../discovery/prefix-feed.ts';
import { Reconciler } from '../../discovery/reconciler.ts';
import { isAt } from '../../discovery/record-writes.ts';
import type { Gateway } from '../exchange.ts';
import {
  created,
  DELAYS,
  exists,
  type Holder,
  isAbsent,
  LOCKS,
  lockIn,
  putRecord,
  SESSION_STATE,
  SESSIONS,
  type Session,
  sessionIn,
  VALUES,
} from './records.ts';

interface HeldLock {
  readonly index: number;
  readonly holder: Holder;
  readonly revision: number;
}

const checksOf = ({ nodeChecks, serviceChecks }: Session): string[] =>
  [...nodeChecks, ...serviceChecks].filter((id) => id !== 'serfHealth');

/** Returns why the checks of a session do not allow it, in Consul's words. */
export function failedCheckOf(table: InstanceTable, session: Session): string | undefined {
  for (const id of checksOf(session)) {
    const owner = table.withCheck(id).find(({ instance }) => instance.node === session.node);
    if (owner === undefined) return `Missing check '${id}' registration`;
    if (owner.instance.checks.some((check) => check.id === id && check.status === 'critical'))
      return `Check '${id}' is in critical state`;
  }
  return undefined;
}

export class SessionReaper implements Disposable {
  readonly #gateway: Gateway;
  readonly #reconciler: Reconciler;
  readonly #feed: PrefixFeed;
  readonly #subscription: Disposable;
  readonly #sessions = new Set<string>();
  /** The sessions that depend on checks, with their leases. */
  readonly #checked = new Map<string, { readonly session: Session; readonly lease: number }>();
  /** By the name of the key. */
  readonly #held = new Map<string, HeldLock>();

  constructor(gateway: Gateway) {
    const { env, core, registry } = gateway;
    this.#gateway = gateway;
    this.#reconciler = new Reconciler(env, 'release the locks of ended sessions', async () => {
      await this.#endUnhealthy();
      await this.#releaseOrphans();
      return true;
    });
    this.#subscription = registry.subscribe({ changed: () => this.#checked.size > 0 && this.#reconciler.request() });
    this.#feed = new PrefixFeed(env, core, SESSION_STATE, {
      loaded: (entries) => {
        for (const known of [this.#sessions, this.#checked, this.#held]) known.clear();
        for (const kv of entries) this.#store(toText(kv.key), kv);
        this.#reconciler.request();
      },
      changed: (events) => {
        for (const { type, kv } of events) this.#store(toText(kv.key), type === 'put' ? kv : undefined);
      },
    });
  }

  get sessions(): number {
    return this.#sessions.size;
  }

  get heldLocks(): number {
    return this.#held.size;
  }

  /** Releases the locks of a session that has just been destroyed, so that its client's next read sees that. */
  async releaseLocksOf(id: string): Promise<void> {
    const { core } = this.#gateway;
    await core.barrier?.('release the locks of a session');
    await this.#feed.reach(core.status.revision);
    await this.#releaseOrphans(id);
  }

  [Symbol.dispose](): void {
    for (const part of [this.#feed, this.#subscription, this.#reconciler]) part[Symbol.dispose]();
  }

  #store(key: string, kv: KeyValue | undefined): void {
    if (key.startsWith(LOCKS)) {
      const [name, { index, holder } = { index: 0 }] = [key.slice(LOCKS.length), lockIn(kv)];
      if (holder === undefined) this.#held.delete(name);
      else this.#held.set(name, { index, holder, revision: kv!.modRevision });
    } else if (key.startsWith(SESSIONS)) {
      const [id, session] = [key.slice(SESSIONS.length), sessionIn(kv)];
      this.#checked.delete(id);
      if (kv === undefined) this.#sessions.delete(id);
      else this.#sessions.add(id);
      if (session !== undefined && checksOf(session).length > 0) this.#checked.set(id, { session, lease: kv!.lease });
      if (kv === undefined || this.#checked.has(id)) this.#reconciler.request();
    }
  }

  async #endUnhealthy(): Promise<void> {
    const { core, registry } = this.#gateway;
    const hasFailed = (session: Session): boolean => failedCheckOf(registry.table, session) !== undefined;
    const suspects = [...this.#checked].filter(([, { session }]) => hasFailed(session));
    if (suspects.length === 0) return;
    // A session can arrive here before the check that it names.
    await registry.sync();
    for (const [id, { session, lease }] of suspects) {
      if (!hasFailed(session)) continue;
      await core.write({ kind: 'delete-range', key: toBytes(SESSIONS + id) });
      await revoke(core, lease);
    }
  }

  async #releaseOrphans(only?: string): Promise<void> {
    const { core } = this.#gateway;
    for (const [name, lock] of this.#held) {
      const { id, lockDelayMs } = lock.holder;
      if (this.#sessions.has(id) || id !== (only ?? id)) continue;
      const ttlSeconds = Math.ceil(lockDelayMs / 1000);
      // If another node is first, this lease expires unused.
      const delay = ttlSeconds > 0 ? (await core.grantLease({ id: 0, ttlSeconds })).id : undefined;
      await core.write(releaseOf(name, lock, delay));
    }
  }
}

/** If this fails, the lease expires. */
export async function revoke(core: Core, lease: number): Promise<void> {
  if (lease !== 0) await core.write({ kind: 'lease-revoke', id: lease }).catch(() => {});
}

function releaseOf(name: string, { index, holder, revision }: HeldLock, delayLease: number | undefined): TxnRequest {
  const [valueKey, lockKey, empty] = [VALUES + name, LOCKS + name, new Uint8Array()];
  const remove = (key: string): TxnOperation => ({ kind: 'delete-range', key: toBytes(key) });
  const touch = { kind: 'put', key: toBytes(valueKey), value: empty, ignoreValue: true, ignoreLease: true } as const;
  const success =
    holder.behavior === 'delete' ? [valueKey, lockKey].map(remove) : [touch, putRecord(lockKey, { index })];
  if (delayLease !== undefined)
    success.push({ kind: 'put', key: toBytes(DELAYS + name), value: empty, lease: delayLease });
  const isSameValue = [exists(valueKey), created(valueKey, 'less', revision + 1)];
  return {
    kind: 'txn',
    compare: [isAt(lockKey, revision), isAbsent(SESSIONS + holder.id)],
    success: [{ kind: 'txn', compare: isSameValue, success, failure: [remove(lockKey)] }],
    failure: [],
  };
}
