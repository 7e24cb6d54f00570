/** The instances of an application that one check of the contract runs, and the faults that it can inject. */
import {
  type Backend,
  type Capability,
  type Codec,
  Coordinator,
  EngineError,
  type WorkOptions,
} from '@quorate/engines';
import { allowPlainText, processEnv } from '@quorate/engines/internal';
import { MemoryBackend } from '@quorate/engines/memory';
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import { World } from '@quorate/sim/world';
import type { Feature, Handler, Started } from './features.fixture.ts';

/**
 * What some checks need.
 *
 * - `virtual-time`: minutes pass at no cost.
 * - `event-loop`: the real one, shared with no other test.
 * - `fake-timers`: a backend in this process that follows them.
 * - `synchronous-transactions`: `shared.within()`.
 * - `pool`: a connection pool that the application shares with Quorate.
 */
export type Facility = 'virtual-time' | 'event-loop' | 'fake-timers' | 'pool' | 'synchronous-transactions';

/** One instance's connection to the backend. */
export interface Connection {
  readonly backend: Backend<never>;
  /** With the facility `pool`: asks for more connections than the pool has. Returns a function that releases them. */
  occupyPool?(): () => void;
  close?(): Promise<unknown>;
}

/** A prepared backend. Checks use unique names, so they may share one. */
export interface Site {
  readonly env: Env;
  connect(env: Env): Connection;
}

export interface ContractBackend {
  readonly name: string;
  readonly offers: readonly Facility[];
  readonly lacks?: readonly Capability[];
  run(needs: Facility | undefined, check: (site: Site) => Promise<void>): Promise<void>;
}

export const realEnv = processEnv() as Env;

function memorySite(env: Env): Site {
  const backend = new MemoryBackend(env);
  return { env, connect: () => ({ backend }) };
}

export const MEMORY: ContractBackend = {
  name: 'memory',
  offers: ['virtual-time', 'event-loop', 'fake-timers'],
  run(needs, check) {
    if (needs === 'event-loop' || needs === 'fake-timers') return check(memorySite(realEnv));
    // The cron library and the web streams use the process's clock and timers.
    const world = new World({ seed: 1n, guard: false });
    const node = world.node('127.0.0.1');
    node.start(() => {});
    return world.settle(
      node.call((env) => check(memorySite(env))),
      3_600_000,
    );
  },
};

export interface TrialOptions {
  /** Breaks the runtime of each instance, to show that a check notices. */
  readonly sabotage?: (shared: Coordinator) => void;
  /** How long to wait for something that must happen. Default 60,000. */
  readonly patienceMs?: number;
}

export interface Instance {
  readonly shared: Coordinator;
  readonly connection: Connection;
  /** `cut`: every request fails, as if the process had crashed. `blocked`: none responds, as behind a locked table. */
  link: 'open' | 'cut' | 'blocked';
  /** Their methods. */
  readonly blockedRequests: string[];
  /** Stands between an open link and the backend. */
  gate?: ((send: () => unknown, method: string, parameters: readonly unknown[]) => unknown) | undefined;
}

interface InstanceOptions extends WorkOptions {
  /** Another object than the site's stands for another process. */
  readonly env?: Env;
  /** Makes the backend report a pool of this size. */
  readonly poolSize?: number;
  readonly hotReload?: boolean;
  readonly codec?: Codec;
}

const PORTS: readonly PropertyKey[] = ['leases', 'records', 'logs', 'queues', 'streams', 'outboxes', 'actors'];
/** Methods of ports that send no request, or return a stream. */
const UNLINKED: readonly PropertyKey[] = [
  'hadWaiters',
  'renewalLagMs',
  'claimWaiter',
  'routeOf',
  'released',
  'watch',
  'wakeups',
  'endings',
  'outputs',
];

let trials = 0;

export class Trial {
  readonly env: Env;
  readonly feature: Feature;
  /** Unique among the trials on one backend. */
  readonly name = `t${++trials}`;
  readonly patienceMs: number;
  readonly #site: Site;
  readonly #sabotage: TrialOptions['sabotage'];
  readonly #instances: Instance[] = [];
  readonly #ended = new AbortController();
  /** All calls that hang share it, because Node.js warns of a signal with many listeners. */
  readonly #whenEnded = whenAborted(this.#ended.signal);

  constructor(site: Site, feature: Feature, { sabotage, patienceMs = 60_000 }: TrialOptions = {}) {
    this.env = site.env;
    this.feature = feature;
    this.patienceMs = patienceMs;
    this.#site = site;
    this.#sabotage = sabotage;
  }

  instance({ env = this.env, poolSize, ...options }: InstanceOptions = {}): Instance {
    const connection = this.#site.connect(env);
    const state: Omit<Instance, 'shared'> = { connection, link: 'open', blockedRequests: [] };
    const send = async (method: string, call: (...args: unknown[]) => unknown, args: unknown[]): Promise<unknown> => {
      if (state.link === 'open') return state.gate ? state.gate(() => call(...args), method, args) : call(...args);
      if (state.link === 'blocked') {
        state.blockedRequests.push(method);
        await this.hang();
      }
      throw new EngineError('unavailable', 'the link is cut', { outcome: 'not-applied' });
    };
    const pool = poolSize === undefined ? undefined : { minInFlight: 1, connectionsMax: poolSize };
    const backend = view(connection.backend, (name, member) => {
      if (name === 'meters' && pool !== undefined)
        return view(member as object, (field, value) => (field === 'pool' ? pool : value));
      if (name === 'due' && typeof member === 'function')
        return (...args: unknown[]) => send(name, member as never, args);
      if (!PORTS.includes(name) || member === undefined) return member;
      return view(member as object, (method, call) =>
        typeof call === 'function' && !UNLINKED.includes(method)
          ? (...args: unknown[]) => send(String(method), call as never, args)
          : call,
      );
    });
    const shared = new Coordinator(backend, env, undefined, {
      onWarning: () => {},
      handleSignals: false,
      ...options,
    });
    // Trials share a namespace, in which another may have used a codec.
    allowPlainText(shared.context);
    this.#sabotage?.(shared);
    const instance = Object.assign(state, { shared });
    this.#instances.push(instance);
    return instance;
  }

  /** Starts the feature under test, or another one. */
  start({ shared }: Instance, handle: Handler, { name = this.name, feature = this.feature } = {}): Promise<Started> {
    return feature.start({ shared, name, handle, until: (condition) => this.until('the feature', condition) });
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.env, ms);
  }

  async until(what: string, condition: () => unknown): Promise<void> {
    const deadline = this.env.clock.monotonic() + this.patienceMs;
    while (!(await condition())) {
      if (this.#ended.signal.aborted || this.env.clock.monotonic() > deadline)
        throw new Error(`waited in vain for ${what}`);
      await this.sleep(25);
    }
  }

  /** Resolves only when the trial ends. */
  hang(): Promise<void> {
    return this.#whenEnded;
  }

  /** Closes an instance and its connection before the trial ends. */
  async close(instance: Instance): Promise<void> {
    this.#instances.splice(this.#instances.indexOf(instance), 1);
    await instance.shared.close({ timeoutMs: 1000 });
    await instance.connection.close?.();
  }

  async end(): Promise<void> {
    this.#ended.abort();
    for (const instance of this.#instances) instance.link = 'open';
    await Promise.all([...this.#instances].map((instance) => this.close(instance)));
  }
}

export function whenAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => (signal.aborted ? resolve() : signal.addEventListener('abort', () => resolve())));
}

/** A live view of `target` whose members pass through `map`. Methods are bound first. */
function view<T extends object>(target: T, map: (name: PropertyKey, member: unknown) => unknown): T {
  const get = (_: object, name: PropertyKey): unknown => {
    const member: unknown = Reflect.get(target, name);
    return map(name, typeof member === 'function' ? member.bind(target) : member);
  };
  return new Proxy({}, { get, has: (_, name) => name in target }) as T;
}
