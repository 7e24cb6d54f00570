import type { Backend } from '../../ports/backend.ts';
import type { EngineEnv } from '../async/time.ts';
import { type Send, wrapMembers, wrapRequests } from '../intercept.ts';
import { StalledRequests } from '../limiter/stalled-requests.ts';
import { stateOf } from '../process/shared-state.ts';
import type { CodecUse } from '../values/codec-use.ts';
import type { HealthMonitor } from './health-monitor.ts';
import type { PortName } from './request.ts';

const PORTS: readonly PropertyKey[] = [
  'leases',
  'records',
  'logs',
  'outboxes',
  'queues',
  'streams',
] satisfies PortName[];

/** Composes the path of each request: it waits for `codecUse`, is reported to `health`, and is bounded on a pool. */
export function monitored<Tx>(
  backend: Backend<Tx>,
  health: HealthMonitor,
  env: EngineEnv,
  codecUse?: CodecUse,
): Backend<Tx> {
  const pool = backend.meters?.pool;
  const size = pool?.connectionsMax;
  const stalled =
    size === undefined ? undefined : stateOf(pool!, StalledRequests, () => new StalledRequests(env, size));
  const bounded = (method: string, send: Send, subject?: string): Send =>
    stalled === undefined ? send : (...args) => stalled.send(method, subject ?? args[0], () => send(...args));

  const wrapMethod = (name: PropertyKey, send: Send): Send => {
    if (name === 'prepare') return health.observingLogin(send);
    if (name === 'now') return health.observing('clock', name, send);
    return name === 'due' ? bounded(name, send, 'due work') : send;
  };
  const wrapPort = (name: PropertyKey, port: object): object => {
    if (name === 'transactions') return monitoredTransactions(port, health);
    if (name === 'actors') return stalled === undefined ? port : wrapRequests(port, bounded);
    // Rate limiters bound their own requests by the state of the pool.
    if (name === 'meters') return wrapRequests(port, (method, send) => health.observing(name, method, send));
    if (!PORTS.includes(name)) return port;
    return wrapRequests(port, (method, send) => {
      const observed = health.observing(name as PortName, method, send, stalled);
      return codecUse?.guard(name as PortName, method, observed) ?? observed;
    });
  };
  return wrapMembers(backend, (name, member) =>
    typeof member === 'function' ? wrapMethod(name, member.bind(backend)) : wrapPort(name, member),
  );
}

/** A transaction lasts as long as the application's work and fails with it, so only its login is observed. */
function monitoredTransactions(transactions: object, health: HealthMonitor): object {
  return wrapMembers(transactions, (name, member) => {
    // The client of postgres.js is itself a function.
    if (typeof member !== 'function' || name === 'client') return member;
    return name === 'run' ? health.observingLogin(member.bind(transactions)) : member.bind(transactions);
  });
}
