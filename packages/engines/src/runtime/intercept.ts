import type { LeaseStore, LogStore, RecordStore } from '../ports/backend.ts';
import type { OutboxStore } from '../ports/outbox-store.ts';
import type { QueueStore } from '../ports/queue-store.ts';
import { type EngineEnv, withTimeout } from './async/time.ts';

/** The default timeout of one request to a backend. */
export const REQUEST_TIMEOUT_MS = 5000;

/** Port methods that return a value synchronously, without a request. */
export const LOCAL_METHODS: readonly PropertyKey[] = ['hadWaiters', 'renewalLagMs'] satisfies (keyof LeaseStore)[];

/** Port methods that return a stream. */
const STREAMS: readonly PropertyKey[] = ['released', 'watch', 'wakeups', 'endings'] satisfies (
  | keyof LeaseStore
  | keyof RecordStore
  | keyof QueueStore
)[];

/** Wraps one request. `subject` is its first argument: a name or key, or an object with a name. */
export type Interceptor = (method: string, subject: unknown, send: () => Promise<unknown>) => Promise<unknown>;

/** Returns a live view of `port` whose requests pass through `interceptor`. Optional methods stay optional. */
export function intercept<Port extends object>(port: Port, interceptor: Interceptor): Port {
  return viewOf(port, (name) => {
    const member: unknown = Reflect.get(port, name);
    if (typeof member !== 'function') return member;
    if (LOCAL_METHODS.includes(name) || STREAMS.includes(name)) return member.bind(port);
    return (...args: unknown[]) => interceptor(name as string, args[0], () => member.apply(port, args));
  });
}

/** Returns an object whose properties are read with `get`. It wraps an empty one, because `target` may be frozen. */
export function viewOf<T extends object>(target: T, get: (name: PropertyKey) => unknown): T {
  return new Proxy({}, { get: (_, name) => get(name), has: (_, name) => name in target }) as T;
}

/** The name or key that a request concerns. */
export const nameOfSubject = (subject: unknown): string | undefined =>
  typeof subject === 'string' ? subject : (subject as { readonly name?: string } | undefined)?.name;

/** Returns a view of `port` whose requests reject with `timed-out` after `timeoutMs`. A connection can die silently. */
export function withTimeouts<Port extends LeaseStore | RecordStore | LogStore | OutboxStore<never>>(
  env: EngineEnv,
  port: Port,
  timeoutMs: number = REQUEST_TIMEOUT_MS,
): Port {
  return intercept(port, (_method, subject, send) =>
    withTimeout(env, timeoutMs, `request for ${nameOfSubject(subject) || 'all entries'}`, send),
  );
}
