/** The clients and the operator of a run, and the checks of what they observed. */
import type { Client } from '@quorate/cluster/client';
import { Kv, KvError, type KvKey } from '@quorate/cluster/kv';
import { BankWorkload, ListAppendWorkload } from '@quorate/cluster/kv/testing';
import type { CoreNode } from '@quorate/cluster/node';
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { checkBank, checkListAppend, explainAnomalies } from '@quorate/sim/check';
import type { SeededStream } from '@quorate/sim/random';
import type { World } from '@quorate/sim/world';
import type { Violations } from '../core/violations.ts';
import { BlindWrites } from './blind-writes.ts';
import { BulkLoad } from './bulk-load.ts';
import type { KvCluster } from './kv-cluster.ts';
import type { KvShape } from './shape.ts';

const TRANSACTION_TIMEOUT_MS = 5000;
const OPERATION_TIMEOUT_MS = 3000;
const LOAD_PAUSE_MS = 30;
const PREFIXES = { lists: 'lists', bank: 'accounts', counters: 'counters', events: 'counters' } as const;

export type KvOutcomes = Readonly<Record<'committed' | 'aborted' | 'unknown', number>>;

export function sleep({ clock, timers }: Env, ms: number): Promise<void> {
  return new Promise((resolve) => timers.at(Instant.add(clock.monotonic(), ms), resolve));
}

/** Resolves with undefined after a `KvError`. Any other error is a bug. */
export function attempt<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: unknown) => {
    if (!(error instanceof KvError)) throw error;
    return undefined;
  });
}

export class KvWorkload {
  readonly #world: World;
  readonly #cluster: KvCluster;
  readonly #shape: KvShape;
  readonly #violations: Violations;
  readonly #random: SeededStream;
  readonly #lists: ListAppendWorkload;
  readonly #bank: BankWorkload;
  readonly #blind: BlindWrites;
  readonly #load = new BulkLoad();
  /** The machines whose callers have not finished. */
  readonly #busy = new Set<string>();
  #isBankOpen = false;
  #isEnding = false;

  constructor(world: World, cluster: KvCluster, shape: KvShape, violations: Violations) {
    const random = world.stream('workload');
    this.#world = world;
    this.#cluster = cluster;
    this.#shape = shape;
    this.#violations = violations;
    this.#random = random;
    this.#lists = new ListAppendWorkload({ random, slots: shape.keys, timeoutMs: TRANSACTION_TIMEOUT_MS });
    this.#bank = new BankWorkload({ random, accounts: shape.keys, timeoutMs: TRANSACTION_TIMEOUT_MS });
    this.#blind = new BlindWrites(random, shape.keys);
  }

  get isIdle(): boolean {
    return this.#busy.size === 0;
  }

  get outcomes(): KvOutcomes {
    const counts = { committed: 0, aborted: 0, unknown: 0 };
    for (const { history } of [this.#lists, this.#bank, this.#blind])
      for (const { outcome } of history) counts[outcome] += 1;
    return counts;
  }

  async splitInitially(env: Env): Promise<void> {
    await using client = await this.#cluster.connect(env, 0);
    for (let i = 0; i < this.#shape.initialSplits; i++) await client.ranges.split(this.#boundary());
  }

  start(): void {
    const { clients, callers, loaders, meanOperationMs } = this.#shape;
    for (let i = 0; i < clients; i++) {
      this.#startClient(`c${i + 1}`, i, (env, client) => this.#runCallers(env, client.kv(), `c${i + 1}`, callers));
    }
    if (loaders > 0) this.#startClient('loader', 1, (env, client) => this.#runLoaders(env, client.kv(), loaders));
    this.#startClient('operator', 0, (env, client) =>
      this.#repeat(env, meanOperationMs, () => attempt(this.#operate(client))),
    );
    for (const [name, node] of this.#cluster.running) this.#startLocalCallers(name, node);
    this.#cluster.onStarted = (name, node) => this.#startLocalCallers(name, node);
  }

  /** Lets each caller finish its call, and start no other. */
  end(): void {
    this.#isEnding = true;
  }

  /** Reads everything once more. Resolves with what the store has yet to do, or undefined if the reads are final. */
  async readFinally(kv: Kv): Promise<string | undefined> {
    const lists = await this.#lists.readAll(kv, 'final');
    const bank = this.#isBankOpen ? await this.#bank.readAll(kv, 'final') : lists;
    const failure = lists.error ?? bank.error;
    if (failure !== undefined) return `reads fail: ${failure.message}`;
    const loaded = await attempt(this.#load.check(kv));
    if (loaded === undefined) return 'the loaded keys cannot be read';
    for (const problem of loaded) this.#violations.report('exactly-once', problem);
    const blind = await attempt(this.#blind.check(kv));
    for (const problem of blind?.problems ?? []) this.#violations.report('exactly-once', problem);
    return blind?.hasExpired === true ? undefined : 'an expired key is still there';
  }

  checkHistories(): void {
    const lists = explainAnomalies(this.#lists.history, checkListAppend(this.#lists.history));
    if (lists !== '') this.#violations.report('strict-serializability', lists);
    const bank = explainAnomalies(this.#bank.history, checkBank(this.#bank.history, this.#bank));
    if (bank !== '') this.#violations.report('bank', bank);
  }

  #startClient(name: string, index: number, run: (env: Env, client: Client) => Promise<void>): void {
    this.#busy.add(name);
    this.#world.node(name).start(async (env) => {
      await using client = await this.#cluster.connect(env, index);
      await run(env, client);
      this.#busy.delete(name);
    });
  }

  #startLocalCallers(name: string, node: CoreNode): void {
    this.#busy.add(name);
    void this.#world
      .node(name)
      .call(async (env) => {
        await this.#runCallers(env, new Kv(node.ranges.store(undefined), env), name, this.#shape.localCallers);
        this.#busy.delete(name);
      })
      .catch((error: Error) => this.#violations.report('no-crash', `a caller on ${name} failed with ${error.stack}`));
  }

  async #runCallers(env: Env, kv: Kv, name: string, count: number): Promise<void> {
    const { meanPauseMs } = this.#shape;
    await Promise.all(
      Array.from({ length: count }, (_, i) => this.#repeat(env, meanPauseMs, () => this.#step(kv, `${name}.${i}`))),
    );
  }

  async #runLoaders(env: Env, kv: Kv, count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, () => this.#repeat(env, LOAD_PAUSE_MS, () => this.#load.step(kv))));
  }

  async #repeat(env: Env, meanPauseMs: number, step: () => Promise<unknown>): Promise<void> {
    for (;;) {
      await sleep(env, 2 * meanPauseMs * this.#random.float());
      if (this.#isEnding) return;
      await step();
    }
  }

  async #step(kv: Kv, caller: string): Promise<unknown> {
    switch (this.#random.pick(this.#shape.workloads)) {
      case 'lists':
        return this.#lists.step(kv, caller);
      case 'counters':
        return this.#blind.sum(kv);
      case 'events':
        return this.#blind.event(kv, !this.#cluster.names.some((name) => caller.startsWith(`${name}.`)));
      case 'bank':
        if (this.#isBankOpen) return this.#bank.step(kv, caller);
        return attempt(this.#openBank(kv));
    }
  }

  async #openBank(kv: Kv): Promise<void> {
    await this.#bank.setUp(kv);
    this.#isBankOpen = true;
  }

  async #operate({ ranges }: Client): Promise<void> {
    const options = { timeoutMs: OPERATION_TIMEOUT_MS };
    const status = await ranges.status();
    const action = this.#random.pick(['split', 'split', 'merge', 'drain'] as const);
    if (action === 'split') await ranges.split(this.#boundary(), options);
    else if (action === 'merge' && status.ranges.length > 1) {
      const { start } = this.#random.pick(status.ranges.slice(1));
      await ranges.merge(Uint8Array.fromHex(start), options);
    } else if (action === 'drain' && status.nodes.length > 3) {
      // Only one node is ever drained, so that three remain for the replicas.
      const { id, isDraining } = status.nodes[0]!;
      await (isDraining ? ranges.undrain(id, options) : ranges.drain(id, options));
    } else return;
    this.#world.mark(action);
  }

  #boundary(): KvKey {
    return [PREFIXES[this.#random.pick(this.#shape.workloads)], this.#random.below(this.#shape.keys)];
  }
}
