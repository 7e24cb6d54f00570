import type { CacheOptions } from '../features/cache/options.ts';
import type { IdsOptions } from '../features/ids/ids.ts';
import type { LockOptions } from '../features/lock/lock.ts';
import type { ReadWriteLockOptions } from '../features/lock/read-write-lock.ts';
import type { OnceOptions } from '../features/once/once.ts';
import type { RateLimiterOptions } from '../features/rate-limit/options.ts';
import type { InstancesOptions } from '../features/registry/instances.ts';
import type { RegisterOptions } from '../features/registry/registration.ts';
import type { SettingsOptions } from '../features/registry/settings.ts';
import type { SagaOptions } from '../features/saga/sagas.ts';
import type { SemaphoreOptions } from '../features/semaphore/semaphore.ts';
import { checkKnown, type Names } from '../runtime/validation/arguments.ts';

/** The options of each coordinator method. */
interface Known {
  lock: LockOptions;
  lockAll: LockOptions;
  readWriteLock: ReadWriteLockOptions;
  semaphore: SemaphoreOptions;
  limit: RateLimiterOptions;
  once: OnceOptions;
  cache: CacheOptions;
  ids: IdsOptions;
  settings: SettingsOptions<unknown>;
  register: RegisterOptions;
  instances: InstancesOptions<unknown>;
  sagas: SagaOptions;
}

const LOCK = { ttlMs: true, timeoutMs: true } as const;
const FOLLOW = { onChange: true, pollMs: true, signal: true } as const;

const KNOWN: { readonly [Call in keyof Known]: Names<Known[Call]> } = {
  lock: LOCK,
  lockAll: LOCK,
  readWriteLock: { ...LOCK, readersMax: true },
  semaphore: { ...LOCK, size: true },
  limit: { perSecond: true, burst: true, max: true, windowMs: true, timeoutMs: true, onFailure: true },
  once: { body: true, tx: true, ttlMs: true, timeoutMs: true, keepMs: true },
  cache: { freshMs: true, staleMs: true, staleIfErrorMs: true, loadMs: true, entriesMax: true, onError: true },
  ids: { processesMax: true, ttlMs: true, signal: true },
  settings: FOLLOW,
  register: { id: true, ttlMs: true, signal: true },
  instances: FOLLOW,
  sagas: { version: true, before: true, ttlMs: true, keepMs: true, warnAfterMs: true, autoRecover: true },
};

export function checkOptions(call: keyof Known, options: object | undefined): void {
  checkKnown(call, options, KNOWN[call]);
}
