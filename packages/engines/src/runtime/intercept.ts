import type { LeaseStore, LogStore, RecordStore } from '../ports/backend.ts';
import type { OutboxStore } from '../ports/outbox-store.ts';
import type { QueueStore } from '../ports/queue-store.ts';
import { type EngineEnv, withTimeout } from './async/time.ts';

/** The default timeout of one request to a backend. */
export const REQUEST_TIMEOUT_MS = 5000;

/** Port methods that return a value synchronously, without a request. */
export const LOCAL_METHODS: readonly PropertyKey[] = [
  'hadWaiters',
  'renewalLagMs',
  'declareShards',
  'claimWaiter',
  'routeOf',
] satisfies (keyof LeaseStore | keyof QueueStore)[];

/** Port methods that return a stream. */
const STREAMS: readonly PropertyKey[] = ['released', 'watch', 'wakeups', 'endings', 'outputs'] satisfies (
  | keyof LeaseStore
  | keyof RecordStore
  | keyof QueueStore
)[];

/** Sends one request. Its first argument is its subject: a name or key, or an object with a name. */
export type Send = (...args: unknown[]) => Promise<unknown>;

/**
 * Returns a view of `target` in which `wrap` has replaced each method and object. A member is wrapped once, on first
 * use, and again only if it is replaced, as a spy in a test does. Optional members stay optional.
 */
export function wrapMembers<T extends object>(target: T, wrap: (name: PropertyKey, member: object) => unknown): T {
  const known = new Map<PropertyKey, { readonly member: object; readonly wrapped: unknown }>();
  return viewOf(target, (name) => {
    const member: unknown = target[name as keyof T];
    if (typeof member !== 'function' && (typeof member !== 'object' || member === null)) return member;
    const entry = known.get(name);
    if (entry?.member === member) return entry.wrapped;
    const wrapped = wrap(name, member);
    known.set(name, { member, wrapped });
    return wrapped;
  });
}

/** Returns a view of `port` in which `wrap` has replaced each method that sends a request. */
export function wrapRequests<Port extends object>(port: Port, wrap: (method: string, send: Send) => Send): Port {
  return wrapMembers(port, (name, member) => {
    if (typeof member !== 'function') return member;
    const bound: Send = member.bind(port);
    return LOCAL_METHODS.includes(name) || STREAMS.includes(name) ? bound : wrap(name as string, bound);
  });
}

/** Returns a view of `port` whose requests pass through `interceptor`. */
export function intercept<Port extends object>(
  port: Port,
  interceptor: (method: string, subject: unknown, send: () => Promise<unknown>) => Promise<unknown>,
): Port {
  return wrapRequests(
    port,
    (method, send) =>
      (...args) =>
        interceptor(method, args[0], () => send(...args)),
  );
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
