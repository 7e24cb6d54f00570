import { type ActorStore, EngineError, type RecordStore, type WarningCode } from '@quorate/engines';
import type { Values } from '@quorate/engines/internal';
import {
  type Context,
  type Handlers,
  invalid,
  randomId,
  type StoredWork,
  type WaitLoop,
  WarningThrottle,
  type WorkHooks,
  withTimeout,
} from '@quorate/engines/internal';
import type { Env } from '@quorate/env';
import { isNodeRuntime, withNodeIo } from '@quorate/env/node';
import { FailingActors } from './failing-actors.ts';

/** The options of `startActors`, with their defaults. */
export interface Settings {
  readonly group: string;
  readonly shards: number;
  readonly leaseMs: number;
  readonly timeoutMs: number;
  readonly idleMs: number;
  readonly handOverMs: number;
  /** Whether `handOverMs` also applies to a shutdown, which otherwise gives handlers all of its time. */
  readonly limitsShutdown: boolean;
  readonly activeMax: number;
  readonly memoryBytesMax: number;
  /** Whether the actors count towards the budget of the process. */
  readonly sharesMemory: boolean;
  readonly mailboxMax: number;
  readonly valueBytesMax: number;
  readonly deferAfterFailures: number;
  readonly clientOnly: boolean;
}

/** What all parts of one `startActors` call share. */
export interface Scope {
  readonly env: Env;
  readonly settings: Settings;
  /** The name of the backend. */
  readonly engine: string;
  readonly store: ActorStore;
  readonly records: RecordStore;
  readonly waitLoop: WaitLoop;
  readonly values: Values;
  readonly memory: Context<never>['memory'];
  readonly pendingCalls: Context<never>['pendingCalls'];
  /** Whether the backend lives in this process. */
  readonly isInProcess: boolean;
  /** Set in a test's sandbox, where `settings.leaseMs` is longer than the `ttlMs` that the application has set. */
  readonly afterCrash: ((expire: (records: RecordStore) => Promise<unknown>) => Disposable) | undefined;
  readonly handlers: Handlers;
  readonly hooks: WorkHooks;
  readonly failing: FailingActors;
  /** Aborts when the hand-over has ended, and all background work must stop. */
  readonly stopped: AbortSignal;
  /** The server's time, in whole milliseconds since the Unix epoch. */
  now(): number;
  /** Asks for the server's time. Undefined if the backend has no clock. */
  readonly readClock: (() => Promise<number>) | undefined;
  /** Keeps the estimate of the server's time current. Call it regularly. */
  refreshClock(): void;
  /** Sends one request to the backend, with a timeout that grows with `attempt`. */
  request<T>(what: string, send: () => Promise<T>, attempt?: number): Promise<T>;
  /** Keeps a connection of the application's pool for renewals and commits during `forMs`. 0 returns it. */
  reserveConnection(forMs: number): void;
  /** Await this before refusing a call without I/O, so that a loop of retries cannot starve the event loop. */
  throttleRefusal(): Promise<void>;
  /** Emits a warning, at most once a minute for each `topic`. */
  warn(code: WarningCode, topic: string, message: string, error?: unknown, work?: StoredWork): void;
}

/** The time for a call, a message or an alarm of this type. */
export const timeoutOf = ({ settings }: Scope, type: { readonly timeoutMs: number | undefined } | undefined): number =>
  type?.timeoutMs ?? settings.timeoutMs;

const WARNING_INTERVAL_MS = 60_000;

export function storeOf({ backend }: Context<unknown>): ActorStore {
  if (backend.actors === undefined)
    throw new EngineError(
      'unsupported',
      `${backend.name} cannot store actors: use PostgreSQL, MySQL, Redis, etcd or Quorate`,
    );
  return backend.actors;
}

export function createScope(context: Context<unknown>, given: Settings, stopped: AbortSignal): Scope {
  const { backend, serverClock, warnings, crashDetector } = context;
  const settings = { ...given, leaseMs: crashDetector?.leaseMs ?? given.leaseMs };
  const store = storeOf(context);
  const env = isNodeRuntime(context.env) ? withNodeIo(context.env) : (context.env as Env);
  if (!('net' in env && 'tasks' in env))
    throw invalid('startActors needs a coordinator whose env is complete, with net and tasks');
  const requestMs = Math.min(Math.max(settings.leaseMs / 2, 1000), 5000);
  const reservation = backend.reserveConnection === undefined ? '' : randomId(env);
  const throttle = new WarningThrottle(env.clock, WARNING_INTERVAL_MS);
  return {
    env,
    settings,
    engine: backend.name,
    store,
    records: backend.records,
    handlers: context.handlers,
    hooks: context.hooks,
    failing: new FailingActors(context),
    stopped,
    now: () => Math.floor(serverClock.now()),
    waitLoop: context.waitLoop,
    values: context.values,
    memory: context.memory,
    pendingCalls: context.pendingCalls,
    isInProcess: backend.isInProcess === true,
    afterCrash:
      crashDetector && ((expire) => crashDetector.expireAfterCrash(given.leaseMs, ({ records }) => expire(records))),
    readClock: backend.now && (() => serverClock.read()),
    refreshClock: () => void serverClock.refresh(),
    request: (what, send, attempt = 1) => withTimeout(env, requestMs * Math.min(attempt, 4), what, send),
    reserveConnection: (forMs) => backend.reserveConnection?.(reservation, forMs),
    throttleRefusal: () => context.shutdown.throttleRefusal(),
    warn: (code, topic, message, error, work) => {
      if (stopped.aborted || !throttle.isDue(topic)) return;
      warnings.emit(code, message, error, work && context.hooks.fieldsOf(work));
    },
  };
}
