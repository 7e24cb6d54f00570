/** Processes that share a memory backend in virtual time, each over a link that a test can disturb. */
import { type ActorStore, type Backend, Coordinator, EngineError, type Warning } from '@quorate/engines';
import { sleep } from '@quorate/engines/internal';
import { MemoryBackend } from '@quorate/engines/memory';
import type { Env } from '@quorate/env';
import { partitionOf } from '@quorate/patterns/partitioning';
import { type SimNode, World } from '@quorate/sim/world';
import {
  type ActorGroup,
  type Actors,
  type ActorsOptions,
  type AnyActor,
  inspectActors,
  startActors,
} from '../index.ts';

export const LEASE_MS = 2000;
export const SHARDS = 8;

export interface BackendRequest {
  /** Such as `actors.commit` or `records.put`. */
  readonly method: string;
  readonly args: readonly unknown[];
}

/** What happens to one request. By default it takes a millisecond each way. */
export interface Fate {
  readonly delayMs?: number;
  readonly responseDelayMs?: number;
  /** `request`: it never arrives. `response`: it is executed, and the connection then breaks. */
  readonly loses?: 'request' | 'response';
  readonly refusal?: EngineError;
}

type Types = Readonly<Record<string, AnyActor>>;

export class Process<T extends Types> {
  readonly node: SimNode;
  readonly warnings: Warning[] = [];
  readonly requests: BackendRequest[] = [];
  fate: (request: BackendRequest) => Fate | undefined = () => undefined;
  shared!: Coordinator;
  actors!: Actors<T>;
  started!: Promise<void>;
  readonly #fleet: Fleet;

  constructor(fleet: Fleet, name: string) {
    this.#fleet = fleet;
    this.node = fleet.world.node(name);
  }

  /** Starts work in this process without advancing the time. */
  begin<R>(work: (actors: Actors<T>, env: Env) => R | Promise<R>): Promise<R> {
    const result = this.node.call((env) => work(this.actors, env));
    result.catch(() => {});
    return result;
  }

  /** Advances the time until the work has ended. */
  run<R>(work: (actors: Actors<T>, env: Env) => R | Promise<R>): Promise<R> {
    return this.#fleet.settle(this.begin(work));
  }

  count(method: string): number {
    return this.requests.filter((request) => request.method === method).length;
  }
}

export class Fleet {
  readonly world: World;
  readonly #server: SimNode;
  readonly #backend: Promise<MemoryBackend>;
  /** Replaces the store of the backend. */
  store: ActorStore | undefined;

  constructor(seed: bigint = 1n, options: { readonly guard?: boolean } = {}) {
    this.world = new World({ seed, ...options });
    this.#server = this.world.node('database');
    this.#server.start(() => {});
    this.#backend = this.#server.call((env) => new MemoryBackend(env));
  }

  /** Starts a process without advancing the time. */
  launch<T extends Types>(name: string, types: T, options: ActorsOptions = {}): Process<T> {
    const process = new Process<T>(this, name);
    process.node.start(() => {});
    process.started = process.node.call(async (env) => {
      const backend = this.#linked(await this.#backend, process, env);
      process.shared = new Coordinator(backend, env, undefined, {
        onWarning: (warning) => process.warnings.push(warning),
      });
      process.actors = await startActors(process.shared, types, {
        host: name,
        shards: SHARDS,
        ttlMs: LEASE_MS,
        ...options,
      });
    });
    process.started.catch(() => {});
    return process;
  }

  /** Starts a process, and waits until it has its shards. */
  async start<T extends Types>(name: string, types: T, options?: ActorsOptions): Promise<Process<T>> {
    const process = this.launch(name, types, options);
    await this.settle(process.started);
    await this.wait(300);
    return process;
  }

  settle<R>(promise: Promise<R>): Promise<R> {
    return this.world.settle(promise, 600_000);
  }

  async wait(forMs: number): Promise<void> {
    await this.world.run({ forMs });
  }

  /** Runs work on the backend's own machine. */
  onServer<R>(work: (backend: MemoryBackend, env: Env) => R | Promise<R>): Promise<R> {
    return this.settle(this.#server.call(async (env) => work(await this.#backend, env)));
  }

  /** Starts work with a coordinator that has no actors, without advancing the time. */
  beginAsOperator<R>(work: (shared: Coordinator) => Promise<R>): Promise<R> {
    return this.#server.call(async (env) => work(new Coordinator(await this.#backend, env)));
  }

  asOperator<R>(work: (shared: Coordinator) => Promise<R>): Promise<R> {
    return this.settle(this.beginAsOperator(work));
  }

  /** The keys of the stored rows with this prefix. */
  async keys(prefix: string): Promise<readonly string[]> {
    const query = {
      shards: Array.from({ length: SHARDS }, (_, shard) => shard),
      prefix,
      cursor: undefined,
      limit: 1e6,
    };
    return (await this.onServer(({ actors }) => actors.keys('default', query))).keys;
  }

  async inspect(): Promise<ActorGroup> {
    return (await this.asOperator((shared) => inspectActors(shared)))[0]!;
  }

  /** The stored row of an actor. */
  async row(key: string): Promise<string | undefined> {
    return (await this.onServer(({ actors }) => actors.load('default', [{ shard: partitionOf(key, SHARDS), key }])))[0];
  }

  /** Returns the id of an actor that this process owns now. */
  async idOn({ node }: { readonly node: SimNode }, type: string): Promise<string> {
    const { processes, shards } = await this.inspect();
    const member = processes.find(({ address }) => address.startsWith(`${node.name}:`))!;
    const ids = Array.from({ length: 100 }, (_, id) => String(id));
    return ids.find((id) => shards[partitionOf(`${type}/${id}`, SHARDS)]!.owner === member.id)!;
  }

  #linked(backend: MemoryBackend, process: Process<Types>, env: Env): Backend {
    const send = async (request: BackendRequest, execute: () => Promise<unknown>): Promise<unknown> => {
      process.requests.push(request);
      const { delayMs = 1, responseDelayMs = 1, loses, refusal } = process.fate(request) ?? {};
      await sleep(this.#server.env, delayMs);
      const result = loses === 'request' || refusal !== undefined ? undefined : await execute();
      await sleep(env, responseDelayMs);
      if (loses !== undefined) throw new EngineError('unavailable', 'the connection broke');
      if (refusal !== undefined) throw refusal;
      return result;
    };
    const linked = <Port extends object>(name: string, port: Port): Port =>
      new Proxy(port, {
        get: (_target, member) => {
          const method: unknown = Reflect.get(port, member);
          if (typeof method !== 'function') return method;
          return (...args: unknown[]) =>
            send({ method: `${name}.${String(member)}`, args }, () => method.apply(port, args));
        },
      });
    const { name, guarantees, leases, logs, records, actors } = backend;
    const now = (): Promise<number> => send({ method: 'now', args: [] }, () => backend.now()) as Promise<number>;
    return {
      name,
      guarantees,
      leases,
      logs,
      now,
      records: linked('records', records),
      actors: linked('actors', this.store ?? actors),
    };
  }
}
