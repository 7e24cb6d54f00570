/** One simulated process of a sandbox: a coordinator that can be cut off from its timers, backend and network. */
import type { Env } from '@quorate/env';
import type { CloseOptions } from '../api/close-options.ts';
import type { MemoryBackend } from '../backends/memory/memory-engine.ts';
import { Coordinator } from '../coordinator.ts';
import type { AcquireRequest, Backend } from '../ports/backend.ts';
import type { CrashDetector } from '../runtime/crash-detector.ts';
import type { HandlerWrapper } from '../runtime/handlers/handlers.ts';
import { intercept, viewOf } from '../runtime/intercept.ts';
import type { CoordinatorOptions } from '../runtime/options.ts';
import type { LocalNetwork } from './local-network.ts';
import type { SandboxSql } from './sql/sandbox-sql.ts';
import type { Timeline } from './timeline.ts';

/** Long enough that renewals cost nothing when a test skips months. */
const LEASE_MS = 30 * 86_400_000;

const never = (): Promise<never> => new Promise(() => {});

export interface InstanceParts {
  readonly timeline: Timeline;
  readonly network: LocalNetwork;
  readonly backend: MemoryBackend;
  /** The environment of the backend, which never crashes. */
  readonly env: Pick<Env, 'clock' | 'timers' | 'tasks' | 'random'>;
  readonly sql: SandboxSql | undefined;
  readonly repeat: boolean;
  readonly ioMaxMs: number;
}

export class SandboxInstance implements CrashDetector {
  readonly leaseMs: number = LEASE_MS;
  readonly coordinator: Coordinator;
  readonly #parts: InstanceParts;
  readonly #crashed = new AbortController();
  /** What to do at a crash: set the timers that end this instance's leases, and stop waiting for its handlers. */
  readonly #atCrash = new Set<() => void>();
  readonly #leases = new Map<string, Disposable>();

  constructor(parts: InstanceParts, options: CoordinatorOptions | undefined) {
    const { signal: crashed } = this.#crashed;
    this.#parts = parts;
    this.coordinator = new (class extends Coordinator {
      /** A test's cleanup may close every coordinator, and one that has crashed would never finish. */
      override async close(closeOptions?: CloseOptions): Promise<void> {
        if (!crashed.aborted) await super.close(closeOptions);
      }
    })(this.#backend(), this.#env(), undefined, options);
    this.coordinator.context.crashDetector = this;
    this.coordinator.context.sandbox = {
      repeats: parts.repeat,
      get isSkipping() {
        return parts.timeline.isSkipping;
      },
    };
    this.coordinator.context.handlers.wrapper = this.#runHandler;
  }

  crash(): void {
    this.#crashed.abort();
    for (const action of this.#atCrash) action();
    this.#atCrash.clear();
  }

  expireAfterCrash(ttlMs: number, expire: (backend: Backend<never>) => Promise<unknown>): Disposable {
    const { timeline, backend } = this.#parts;
    return this.#onCrash(() => void timeline.at(timeline.clock.monotonic() + ttlMs, () => void expire(backend)));
  }

  /** A request that was in flight at the crash can still acquire a lease, so `action` also runs after the crash. */
  #onCrash(action: () => void): Disposable {
    if (this.#crashed.signal.aborted) action();
    else this.#atCrash.add(action);
    return { [Symbol.dispose]: () => void this.#atCrash.delete(action) };
  }

  readonly #runHandler: HandlerWrapper = async (call, run) => {
    const { timeline, repeat, ioMaxMs } = this.#parts;
    const once = async (): Promise<unknown> => {
      if (this.#crashed.signal.aborted) return never();
      using hold = timeline.hold(ioMaxMs);
      using _ = this.#onCrash(() => hold[Symbol.dispose]());
      return await call();
    };
    const result = await once();
    return repeat && run.isAtLeastOnce ? once() : result;
  };

  #env(): InstanceParts['env'] & Pick<Env, 'loop' | 'net'> {
    const { env, timeline, network } = this.#parts;
    const { signal: crashed } = this.#crashed;
    const unlessCrashed = (fn: () => void) => (): void => void (crashed.aborted || fn());
    return {
      clock: env.clock,
      random: env.random,
      timers: { at: (when, fn) => timeline.at(when, unlessCrashed(fn)) },
      tasks: { defer: (fn) => timeline.defer(unlessCrashed(fn)) },
      loop: { delayMs: () => 0 },
      net: network.attach(crashed),
    };
  }

  /** After a crash, the code that is still running gets no further than its next request. */
  #backend(): Backend {
    const { backend, env, sql } = this.#parts;
    const { signal: crashed } = this.#crashed;
    const members = new Map<PropertyKey, unknown>();
    for (const [name, port] of Object.entries(backend)) {
      if (typeof port !== 'object' || name === 'guarantees') continue;
      const request = (method: string, subject: unknown, send: () => Promise<unknown>): Promise<unknown> => {
        const unlessCrashed = (): Promise<unknown> => (crashed.aborted ? never() : send());
        return sql === undefined ? unlessCrashed() : sql.send(name, method, subject, unlessCrashed);
      };
      members.set(name, intercept(this.#port(name, port), request));
    }
    if (sql !== undefined) {
      members.set('guarantees', { ...backend.guarantees, guard: 'caller-transaction' });
      members.set('joined', sql.stores);
      members.set('transactions', sql.transactions(crashed));
    }
    members.set('kv', ({ signal }: { signal: AbortSignal }) =>
      backend.kv({ env, signal: AbortSignal.any([signal, crashed]) }),
    );
    return viewOf<Backend>(backend, (name) => {
      const member: unknown = members.get(name) ?? Reflect.get(backend, name);
      return typeof member === 'function' ? member.bind(backend) : member;
    });
  }

  #port(name: string, port: object): object {
    if (name === 'leases') return this.#longLeases();
    const isJoined = name === 'queues' || name === 'outboxes' || name === 'streams';
    const joined = isJoined ? this.#parts.sql?.stores[name] : undefined;
    return joined === undefined ? port : overriding(port, joined);
  }

  /** A lease that its holder would keep renewing lasts until it is released, or until its TTL after a crash. */
  #longLeases(): object {
    const { leases } = this.#parts.backend;
    const overrides = {
      acquire: async (request: AcquireRequest) => {
        if (request.renews !== true) return leases.acquire(request);
        const { name, attempt, ttlMs } = request;
        const result = await leases.acquire({ ...request, ttlMs: LEASE_MS });
        if (result.kind === 'taken' && !this.#leases.has(attempt))
          this.#leases.set(
            attempt,
            this.expireAfterCrash(ttlMs, () => leases.release(name, attempt)),
          );
        return result;
      },
      renew: (name: string, token: bigint, ttlMs: number, _?: boolean, attempt: string = '') =>
        leases.renew(name, token, this.#leases.has(attempt) ? LEASE_MS : ttlMs),
      release: (name: string, attempt: string) => {
        this.#leases.get(attempt)?.[Symbol.dispose]();
        this.#leases.delete(attempt);
        return leases.release(name, attempt);
      },
    };
    return overriding(leases, overrides);
  }
}

function overriding(port: object, overrides: object): object {
  return viewOf(port, (name) => {
    const member: unknown = Reflect.get(overrides, name) ?? Reflect.get(port, name);
    return typeof member === 'function' ? member.bind(port) : member;
  });
}
