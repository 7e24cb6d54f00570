/**
 * A name has two locks on a cluster: that of etcd's layout, which `client.lock()` and `etcdctl` use, and that of
 * `shared.lock()`. The commands hold both, etcd's first, so that they exclude either kind of holder.
 */
import type { Client } from '@quorate/cluster/client';
import type { Coordinator, Lock } from '@quorate/engines';
import { Option } from 'commander';

export interface LockFlags {
  readonly prefix: string;
  readonly ttl: number;
  readonly timeout: number;
}

export interface Held {
  readonly token: number | bigint;
  /** The key of etcd's lock. */
  readonly key: string;
  readonly signal: AbortSignal;
}

export const prefixOption = (): Option =>
  new Option('--prefix <prefix>', "the prefix of the application's coordinator").default('quorate');

/** Loads the features only now, because the other commands for keys do not need them. */
export async function coordinatorOn(client: Client, { prefix }: Pick<LockFlags, 'prefix'>): Promise<Coordinator> {
  const { quorate } = await import('@quorate/engines/quorate');
  return quorate(client, { prefix, handleSignals: false, stats: false, onWarning() {} });
}

/** Undefined for a name that `shared.lock()` refuses, such as `job/x`. No application can hold that lock. */
export function applicationLock(shared: Coordinator, name: string, { ttl, timeout }: LockFlags): Lock | undefined {
  try {
    shared.lock(name);
  } catch {
    return undefined;
  }
  return shared.lock(name, { ttlMs: ttl * 1000, timeoutMs: timeout * 1000 });
}

/** Waits for `lock` while `first` is held. The result has the token of `lock`, and aborts if either is lost. */
export async function alsoHolding(
  first: Held,
  lock: Lock | undefined,
  signal: AbortSignal,
): Promise<Held & AsyncDisposable> {
  const second = await lock?.acquire({ signal: AbortSignal.any([signal, first.signal]) });
  return {
    key: first.key,
    token: second?.token ?? first.token,
    signal: second === undefined ? first.signal : AbortSignal.any([first.signal, second.signal]),
    [Symbol.asyncDispose]: async () => second?.[Symbol.asyncDispose](),
  };
}
