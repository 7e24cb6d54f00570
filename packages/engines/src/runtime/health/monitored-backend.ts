import type { Backend } from '../../ports/backend.ts';
import type { EngineEnv } from '../async/time.ts';
import { intercept, viewOf } from '../intercept.ts';
import { StalledRequests } from '../limiter/stalled-requests.ts';
import { stateOf } from '../process/shared-state.ts';
import type { HealthMonitor } from './health-monitor.ts';
import type { PortName } from './request.ts';

const PORTS: readonly PropertyKey[] = [
  'leases',
  'records',
  'logs',
  'meters',
  'outboxes',
  'queues',
  'streams',
] satisfies PortName[];

/** Returns a live view of `backend` that reports each request to `health`, and bounds retries on a pool. */
export function monitored<Tx>(backend: Backend<Tx>, health: HealthMonitor, env: EngineEnv): Backend<Tx> {
  const pool = backend.meters?.pool;
  const size = pool?.connectionsMax;
  const stalled =
    size === undefined ? undefined : stateOf(pool!, StalledRequests, () => new StalledRequests(env, size));
  const views = new Map<PropertyKey, { readonly port: object; readonly view: object }>();
  const cached = (name: PropertyKey, port: object, create: () => object): object => {
    const known = views.get(name);
    if (known?.port === port) return known.view;
    views.set(name, { port, view: create() });
    return views.get(name)!.view;
  };
  return viewOf(backend, (name) => {
    const member: unknown = Reflect.get(backend, name);
    if (typeof member === 'function') {
      if (name === 'prepare') return () => health.observeLogin(member.call(backend));
      if (name === 'now') return () => health.observe('clock', name, undefined, member.call(backend));
      if (name === 'due' && stalled !== undefined)
        return (...args: unknown[]) => stalled.send(name, 'due work', () => member.apply(backend, args));
      return member.bind(backend);
    }
    if (typeof member !== 'object' || member === null) return member;
    if (name === 'transactions') return cached(name, member, () => monitoredTransactions(member, health));
    if (name === 'actors' && stalled !== undefined)
      return cached(name, member, () => intercept(member, (...request) => stalled.send(...request)));
    if (!PORTS.includes(name)) return member;
    // Rate limiters bound their own requests by the state of the pool.
    const bound = name === 'meters' ? undefined : stalled;
    return cached(name, member, () =>
      intercept(member, (method, subject, send) =>
        health.observe(name as PortName, method, subject, bound ? bound.send(method, subject, send) : send()),
      ),
    );
  });
}

/** A transaction lasts as long as the application's work and fails with it, so only its login is observed. */
function monitoredTransactions(transactions: object, health: HealthMonitor): object {
  return viewOf(transactions, (name) => {
    const member: unknown = Reflect.get(transactions, name);
    // The client of postgres.js is itself a function.
    if (typeof member !== 'function' || name === 'client') return member;
    if (name !== 'run') return member.bind(transactions);
    return (...args: unknown[]) => health.observeLogin(member.apply(transactions, args));
  });
}
