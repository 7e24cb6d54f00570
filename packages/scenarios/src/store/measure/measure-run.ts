/**
 * Measures one quorum setting of a partitioned store in a simulated cluster, for one seed. Random processes repeatedly
 * write a new key and read it some time after the acknowledgement. A read that misses it is stale: the write has not
 * arrived, or was lost.
 */
import { DataNode, type RegisterStore } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import { World } from '@quorate/sim/world';
import { hasConverged } from './agreement.ts';
import { inject } from './faults.ts';
import { AFTER_MS, type CallFigures, Calls, type StaleFigures, StaleReads } from './figures.ts';
import type { MeasureOptions } from './setting.ts';

export interface Measured {
  readonly reads: CallFigures;
  readonly writes: CallFigures;
  readonly staleness: readonly StaleFigures[];
  /** Time from healing and the last write until all replicas agree. Undefined if that took over ten minutes. */
  readonly convergedMs: number | undefined;
}

const PORT = 7600;
const ASSIGNMENT_TIMEOUT_MS = 60_000;
/**
 * Warm-up time before the measurement. A process that has just started waits for an unreachable peer instead of failing
 * fast, which would distort the results.
 */
const WARM_UP_MS = 10_000;
const CONVERGENCE_TIMEOUT_MS = 600_000;
const WRITES_PER_SECOND = 50;
/** Time within which every call completes, unless its process is killed. */
const CALL_DURATION_MAX_MS = 5000;
/** The relative precision of the measured convergence time. */
const PRECISION = 0.05;

/** Measures latency, availability and staleness for one quorum setting. Call `run` to execute it. */
export class MeasureRun {
  readonly #options: MeasureOptions;
  readonly #world: World;
  readonly #random: SeededStream;
  readonly #names: readonly string[];
  readonly #running: Map<string, DataNode> = new Map();
  readonly #reads: Calls = new Calls();
  readonly #writes: Calls = new Calls();
  readonly #staleReads: StaleReads = new StaleReads();
  #inFlight = 0;

  constructor(options: MeasureOptions) {
    this.#options = options;
    // Make event loop iterations (`turnMs`) very short, so that messages are handled on arrival. The staleness
    // prediction does not model event loop delay.
    this.#world = new World({ seed: options.seed, turnMs: 0.001, net: { quality: { latency: options.delay } } });
    this.#random = this.#world.stream('measure');
    this.#names = Array.from({ length: options.nodes }, (_, i) => `n${i + 1}`);
  }

  /**
   * Runs the measurement. `goOn` is called before each simulated second with the seconds so far. If it returns false,
   * the run stops and returns undefined.
   */
  async run(goOn: (seconds: number) => Promise<boolean> | boolean = () => true): Promise<Measured | undefined> {
    const { seconds, seed } = this.#options;
    const world = this.#world;
    for (const name of this.#names) {
      world.node(name).onEnd(() => this.#running.delete(name));
      this.#start(name);
    }
    if ((await this.#untilConverged(ASSIGNMENT_TIMEOUT_MS)) === undefined)
      throw new Error(`seed ${seed}: partitions were not assigned within ${ASSIGNMENT_TIMEOUT_MS} ms`);
    await world.run({ forMs: WARM_UP_MS });
    inject(world, this.#names, this.#options, (name) => this.#start(name));
    for (let nth = 0; nth < seconds * WRITES_PER_SECOND; nth++) {
      if (nth % WRITES_PER_SECOND === 0 && !(await goOn(nth / WRITES_PER_SECOND))) return undefined;
      await world.run({ forMs: 1000 / WRITES_PER_SECOND });
      void this.#writeThenRead(nth);
    }
    await world.run({ forMs: CALL_DURATION_MAX_MS, until: () => this.#inFlight === 0 });
    const { figures: reads } = this.#reads;
    const { figures: writes } = this.#writes;
    return { reads, writes, staleness: this.#staleReads.figures, convergedMs: await this.#heal() };
  }

  /** Heals the fault and returns the time until all replicas agree. */
  async #heal(): Promise<number | undefined> {
    const world = this.#world;
    await world.settle(this.#write('the last'));
    world.net.heal();
    for (const name of this.#names) if (!this.#running.has(name)) this.#start(name);
    return this.#untilConverged(CONVERGENCE_TIMEOUT_MS);
  }

  #start(name: string): void {
    const seeds = this.#names.map((each) => `${each}:${PORT}`);
    this.#world.node(name).start(async (env) => {
      const listen = { host: name, port: PORT };
      const node = await DataNode.start(env, { cluster: 'measured', listen, advertise: listen, seeds });
      this.#storeOf(node);
      this.#running.set(name, node);
      return node;
    });
  }

  #storeOf(node: DataNode): RegisterStore<number> {
    const { replicas, answers, copies, sloppy } = this.#options;
    return node.store<'register', number>('measured', { replicas, answers, copies, sloppy });
  }

  /** Writes one key and reads it after a delay. */
  async #writeThenRead(nth: number): Promise<void> {
    this.#inFlight += 1;
    const key = `key ${nth}`;
    const isWritten = await this.#write(key);
    const at = nth % AFTER_MS.length;
    await this.#pause(AFTER_MS[at]!);
    // Read even if the write failed. Otherwise only reachable keys would be read, which would bias availability.
    const found = await this.#timed(this.#reads, async (store) => (await store.get(key)) !== undefined);
    if (isWritten && found !== undefined) this.#staleReads.read(at, !found);
    this.#inFlight -= 1;
  }

  async #write(key: string): Promise<boolean> {
    const isWritten = await this.#timed(this.#writes, async (store) => {
      await store.set(key, 1);
      return true;
    });
    return isWritten === true;
  }

  #pause(forMs: number): Promise<void> {
    return new Promise((resolve) => void this.#world.at(this.#world.nowMs + forMs, 'read', resolve));
  }

  /** Runs and times a call on a random live process. Returns undefined if the store is unavailable. */
  async #timed(calls: Calls, act: (store: RegisterStore<number>) => Promise<boolean>): Promise<boolean | undefined> {
    const world = this.#world;
    const [name, node] = this.#random.pick([...this.#running]);
    const begunMs = world.nowMs;
    try {
      const result = await world.node(name).call(() => act(this.#storeOf(node)));
      calls.done(world.nowMs - begunMs);
      return result;
    } catch (error) {
      if ((error as { readonly code?: string }).code !== 'unavailable') throw error;
      calls.failed();
      return undefined;
    }
  }

  async #untilConverged(withinMs: number): Promise<number | undefined> {
    const world = this.#world;
    const sinceMs = world.nowMs;
    for (let elapsedMs = 0; elapsedMs < withinMs; elapsedMs = world.nowMs - sinceMs) {
      const nodes = [...this.#running.values()];
      if (nodes.length === this.#names.length && hasConverged(nodes, this.#options.replicas)) return elapsedMs;
      await world.run({ forMs: Math.max(0.5, elapsedMs * PRECISION) });
    }
    return undefined;
  }
}
