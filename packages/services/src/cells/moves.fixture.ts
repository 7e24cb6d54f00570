/**
 * Simulates three cells, two routers, background jobs and two movers. For a while the movers crash, pause and are
 * cancelled, messages are lost, and one router cannot reach the control plane. Then the faults end.
 */
import { type Backend, Coordinator, EngineError } from '@quorate/engines';
import { sleep } from '@quorate/engines/internal';
import { MemoryBackend } from '@quorate/engines/memory';
import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { admittedRequest, Gatekeeper } from './cell/gatekeeper.ts';
import { WrongCellError } from './cell/wrong-cell-error.ts';
import { type CellControl, cellControl } from './control/cell-control.ts';
import { LayoutStore } from './control/layout-store.ts';
import type { CellHooks, CopyContext } from './mover/hooks.ts';
import { CellMoveError, type MoveProgress } from './mover/results.ts';
import type { CellStore } from './ownership/cell-store.ts';
import { type MemoryCellTransaction, memoryCellStore } from './ownership/memory.ts';
import type { CellRefusal } from './protocol.ts';
import { type Attempt, Dispatcher } from './router/dispatcher.ts';
import { TableSource } from './router/table-source.ts';

const CELLS = ['a', 'b', 'c'];
const TENANTS = ['t1', 't2', 't3', 't4'];
const TROUBLE_MS = 10_000;
const DECLARATION = { addresses: ['cell:1'] };

/** A deliberate bug: the application's guards take no lock, or the hooks call no guard. */
export type MissingFence = 'row-lock' | 'hook-guard';

/** A cell's database. Each tenant's data is a list of write ids. */
class Database {
  readonly store = memoryCellStore();
  readonly data = new Map<string, readonly number[]>();
}

class Scenario {
  /** The steps at which a mover crashed, and the ways in which moves ended. */
  readonly seen = new Set<string>();
  readonly #world: World;
  readonly #random: ReturnType<World['stream']>;
  readonly #missing: MissingFence | undefined;
  readonly #databases = new Map(CELLS.map((name) => [name, new Database()]));
  readonly #acknowledged = new Map(TENANTS.map((tenant) => [tenant, new Set<number>()]));
  readonly #faults: string[] = [];
  /** The servers never crash, so what a dead client has sent them still takes effect. */
  #servers!: Env;
  #backend!: MemoryBackend;
  #gatekeepers!: ReadonlyMap<string, readonly Gatekeeper<MemoryCellTransaction>[]>;
  #lastWrite = 0;
  #writers = 0;

  constructor(seed: bigint, missing: MissingFence | undefined) {
    this.#world = new World({ seed });
    this.#random = this.#world.stream('scenario');
    this.#missing = missing;
  }

  async run(): Promise<void> {
    const world = this.#world;
    const servers = world.node('servers');
    servers.start(() => {});
    const control = await world.settle(
      servers.call((env) => this.#setUp(env)),
      1000,
    );
    for (const name of ['router', 'stale-router']) world.node(name).start((env) => this.#route(env, name));
    world.node('jobs').start((env) => this.#write(env, (tenant, id) => this.#job(tenant, id)));
    for (const name of ['mover-1', 'mover-2']) world.node(name).start((env) => this.#move(env, name));
    await world.run({ forMs: TROUBLE_MS + 120_000, until: () => !this.#isTroubled && this.#writers === 0 });
    if (this.#writers > 0) this.#faults.push('a request never ended');
    await world.settle(
      servers.call(() => this.#check(control)),
      120_000,
    );
    if (this.#faults.length > 0) throw new Error(this.#faults.join('; '));
  }

  get #isTroubled(): boolean {
    return this.#world.nowMs < TROUBLE_MS;
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!;
  }

  #sometimes(oneIn: number): boolean {
    return this.#isTroubled && this.#random.below(oneIn) === 0;
  }

  async #setUp(env: Env): Promise<CellControl> {
    this.#servers = env;
    this.#backend = new MemoryBackend(env);
    const processesOf = ({ store }: Database): Gatekeeper<MemoryCellTransaction>[] => {
      const unlocked = { ...store, readLocked: (_: unknown, bucket: number) => store.read(bucket) };
      return [1, 2].map(() => new Gatekeeper(this.#missing === 'row-lock' ? unlocked : store, env));
    };
    this.#gatekeepers = new Map([...this.#databases].map(([name, database]) => [name, processesOf(database)]));
    const control = this.#control(env);
    const stores = Object.fromEntries([...this.#databases].map(([name, { store }]) => [name, store]));
    const cells = Object.fromEntries(CELLS.map((name) => [name, DECLARATION]));
    await cellControl(new Coordinator(this.#backend, env), { stores }).init(cells, { buckets: 3 });
    return control;
  }

  /** Calls a server over a link that delays and loses requests and responses. */
  async #remote<T>(env: Env, call: () => Promise<T>, isCut = false): Promise<T> {
    const broken = new EngineError('unavailable', 'the connection broke');
    await sleep(this.#servers, this.#random.below(10));
    const answer = isCut || this.#sometimes(60) ? Promise.reject(broken) : call();
    await answer.catch(() => {});
    await sleep(env, this.#random.below(10));
    if (this.#sometimes(60)) throw broken;
    return answer;
  }

  #coordinator(env: Env, isCut: () => boolean = () => false): Coordinator {
    const { name, guarantees, records, leases, logs } = this.#backend;
    const remote = <T>(call: () => Promise<T>): Promise<T> => this.#remote(env, call, isCut());
    const backend: Backend = {
      ...{ name, guarantees, logs },
      records: {
        get: (...parameters) => remote(() => records.get(...parameters)),
        put: (...parameters) => remote(() => records.put(...parameters)),
        list: (prefix) => remote(() => records.list(prefix)),
      },
      leases: {
        acquire: (request) => remote(() => leases.acquire(request)),
        renew: (lease, token, ttlMs) => remote(() => leases.renew(lease, token, ttlMs)),
        release: (lease, attempt) => remote(() => leases.release(lease, attempt)),
        held: (prefix) => leases.held(prefix),
      },
    };
    return new Coordinator(backend, env, undefined, { onWarning: () => {} });
  }

  #control(env: Env): CellControl {
    const remoteStore = ({ store }: Database): CellStore<MemoryCellTransaction> => ({
      ...store,
      read: (bucket) => this.#remote(env, () => store.read(bucket)),
      write: (...parameters) => this.#remote(env, () => store.write(...parameters)),
    });
    const stores = Object.fromEntries([...this.#databases].map(([name, each]) => [name, remoteStore(each)]));
    const timing = { ttlMs: 600, graceMs: 10, deleteAfterMs: 100, pauseMaxMs: 1500 };
    return cellControl(this.#coordinator(env), { stores, hooks: this.#hooks(env), ...timing });
  }

  #hooks(env: Env): CellHooks<MemoryCellTransaction> {
    const read = (cell: string, tenant: string): Promise<readonly number[] | undefined> =>
      this.#remote(env, async () => this.#databases.get(cell)!.data.get(tenant));
    type Context = Pick<CopyContext<MemoryCellTransaction>, 'tenant' | 'guard'>;
    const store = (cell: string, { tenant, guard }: Context, rows: readonly number[] | undefined): Promise<void> => {
      const { store: table, data } = this.#databases.get(cell)!;
      const transaction = async (tx: MemoryCellTransaction): Promise<void> => {
        // A statement can reach the database long after its mover has died.
        if (this.#sometimes(6)) await sleep(this.#servers, this.#random.below(2000));
        if (this.#missing !== 'hook-guard') await guard(tx);
        if (rows === undefined) data.delete(tenant);
        else data.set(tenant, rows);
      };
      return this.#remote(env, () => table.transaction(transaction));
    };
    return {
      copy: async (context) => store(context.to, context, await read(context.from, context.tenant)),
      // It never compares the data, so that it cannot hide a lost write.
      verify: () => !this.#sometimes(12),
      delete: (context) => store(context.cell, context, undefined),
      tenants: ({ cell }) => this.#remote(env, async () => [...this.#databases.get(cell)!.data.keys()]),
    };
  }

  async #move(env: Env, name: string): Promise<void> {
    const node = this.#world.node(name);
    const control = this.#control(env);
    while (this.#isTroubled) {
      const cancel = new AbortController();
      const onProgress = (progress: MoveProgress): void => {
        if (progress.kind === 'ended') this.seen.add(progress.result.reason ?? progress.result.outcome);
        if (progress.kind !== 'step' || !this.#sometimes(6)) return;
        const fault = this.#pick(['crash', 'crash', 'pause', 'cancel']);
        if (fault === 'cancel') return cancel.abort();
        this.seen.add(`${fault} at ${progress.move.step}`);
        const strike = (): unknown => (fault === 'crash' ? node.restart() : node.isPaused || node.pause(1500));
        this.#world.at(this.#world.nowMs + this.#random.below(40), fault, strike);
      };
      const [options, cell] = [{ signal: cancel.signal, onProgress }, this.#pick(CELLS)];
      const calls = [
        () => control.move(this.#pick(TENANTS), cell, options),
        () => control.move(this.#pick(TENANTS), cell, options),
        () => control.drain(cell, options).finally(() => control.add(cell, DECLARATION)),
        () => control.add(cell, DECLARATION).then(() => control.rebalance(options)),
      ];
      await this.#pick(calls)().catch((error: unknown) => {
        if (!(error instanceof CellMoveError || error instanceof EngineError)) throw error;
      });
      await sleep(env, this.#random.below(300));
    }
    await control.standby();
  }

  async #write(env: Env, write: (tenant: string, id: number) => Promise<boolean>): Promise<void> {
    const one = async (tenant: string, id: number): Promise<void> => {
      this.#writers += 1;
      if (await write(tenant, id)) this.#acknowledged.get(tenant)!.add(id);
      this.#writers -= 1;
    };
    while (this.#isTroubled) {
      void one(this.#pick(TENANTS), ++this.#lastWrite);
      await sleep(env, this.#random.below(600));
    }
  }

  /** Some transactions start after the grace period has ended, and some outlast a whole move. */
  async #append(
    cell: string,
    gatekeeper: Gatekeeper<MemoryCellTransaction>,
    tenant: string,
    id: number,
  ): Promise<void> {
    const { store, data } = this.#databases.get(cell)!;
    await sleep(this.#servers, this.#random.below(this.#sometimes(4) ? 500 : 10));
    await store.transaction(async (tx) => {
      await gatekeeper.guard(tx, tenant);
      await sleep(this.#servers, this.#random.below(this.#sometimes(4) ? 500 : 10));
      data.set(tenant, [...(data.get(tenant) ?? []), id]);
    });
  }

  /** A job runs in any cell, without a router. */
  #job(tenant: string, id: number): Promise<boolean> {
    const cell = this.#pick(CELLS);
    return this.#append(cell, this.#pick(this.#gatekeepers.get(cell)!), tenant, id).then(
      () => true,
      (error: unknown) => (error instanceof WrongCellError ? false : Promise.reject(error)),
    );
  }

  async #serve(cell: string, tenant: string, id: number): Promise<Attempt<true>> {
    const gatekeeper = this.#pick(this.#gatekeepers.get(cell)!);
    let refusal = await gatekeeper.admit(tenant);
    const mark = (marked: CellRefusal): void => {
      refusal = marked;
    };
    if (refusal === undefined)
      await gatekeeper
        .serve(admittedRequest(tenant, mark), () => this.#append(cell, gatekeeper, tenant, id))
        .catch((error: unknown) => refusal ?? Promise.reject(error));
    return refusal === undefined ? { kind: 'served', value: true } : { kind: 'refused', refusal, canReplay: true };
  }

  async #route(env: Env, name: string): Promise<void> {
    let source: TableSource | undefined;
    const shared = this.#coordinator(env, () => name === 'stale-router' && source !== undefined);
    const options = { pollMs: 2000, file: undefined };
    while (source === undefined)
      source = await TableSource.open(shared, new LayoutStore(shared, 'default'), options).catch(() => undefined);
    const dispatcher = new Dispatcher(env, source, {
      set: 'default',
      holdMaxMs: 30_000,
      heldMax: 1000,
      heldMaxBytes: 0,
    });
    await this.#write(env, async (tenant, id) => {
      const isServed = await dispatcher.dispatch(tenant, ({ cell }) => this.#serve(cell.name, tenant, id));
      if (isServed === undefined) this.#faults.push(`${name} failed a request of ${tenant}`);
      return isServed === true;
    });
  }

  async #check(control: CellControl): Promise<void> {
    // Waiting for the lock lets a mover finish the call that it is in.
    do await sleep(this.#servers, 3000);
    while ((await control.status()).moves.length > 0 || (await this.#backend.leases.held('cells/')).length > 0);
    for (const [tenant, acknowledged] of this.#acknowledged) {
      const home = await control.locate(tenant);
      for (const [cell, { data }] of this.#databases) {
        const isServed = (await this.#gatekeepers.get(cell)![0]!.admit(tenant)) === undefined;
        if (isServed !== (cell === home)) this.#faults.push(`${tenant} is in ${home}, but ${cell} disagrees`);
        if (cell !== home && data.has(tenant)) this.#faults.push(`${cell} still has data of ${tenant}`);
      }
      const rows = this.#databases.get(home)!.data.get(tenant) ?? [];
      const lost = [...acknowledged].filter((id) => !rows.includes(id));
      if (lost.length > 0) this.#faults.push(`${tenant} lost the writes ${lost}`);
      else if (rows.length !== acknowledged.size) this.#faults.push(`${tenant} has writes that were not acknowledged`);
    }
  }
}

/**
 * Rejects unless every request succeeds, every acknowledged write ends up exactly once in its tenant's cell, and only
 * that cell serves the tenant. Resolves with the faults and outcomes that the run covered.
 */
export async function movesUnderFaults(seed: bigint, missing?: MissingFence): Promise<ReadonlySet<string>> {
  const scenario = new Scenario(seed, missing);
  await scenario.run().catch((cause: Error) => {
    throw new Error(`seed ${seed}: ${cause.message}; replay it with movesUnderFaults(${seed}n)`, { cause });
  });
  return scenario.seen;
}
