/**
 * The invariants of an orderly deployment: a stored key never reads as missing, a deleted key stays deleted, and no key
 * is unavailable for long. A probe reads and writes its own store through random processes to check them.
 */
import type { DataNode, StoreOptions } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { Violations } from '../core/violations.ts';
import { ignoreUnavailable } from './participant.ts';
import type { Processes } from './processes.ts';

export const UNAVAILABLE_MAX_MS = 5000;
const PROBE_MS = 100;
const READS_PER_PROBE = 3;
const INITIAL_KEYS = 40;
/** Time for a write to reach every process of a fully replicated store, whose reads are local. */
const PROPAGATION_MS = 2000;

export interface DeploymentCheckOptions {
  readonly processes: Processes;
  readonly violations: Violations;
  readonly random: SeededStream;
  readonly replicas: number | undefined;
}

interface Expectation {
  readonly key: string;
  /** Undefined for a deleted key. */
  readonly value: string | undefined;
  readonly visibleFromMs: number;
  /** The start of the first of the consecutive reads that have failed. */
  failingSinceMs?: number | undefined;
}

export class DeploymentCheck {
  readonly #options: DeploymentCheckOptions;
  readonly #storeOptions: StoreOptions;
  readonly #expectations: Expectation[] = [];
  /** The processes that have become ready and have not been told to stop. A load balancer would use only these. */
  readonly serving: Set<string> = new Set();
  #written = 0;
  /** Identifies the current probe loop. Results from earlier loops are ignored. */
  #round = 0;

  constructor(options: DeploymentCheckOptions) {
    this.#options = options;
    this.#storeOptions = { replicas: options.replicas };
  }

  /** Writes the initial keys if necessary, and probes until `pause` is called. */
  async start(): Promise<void> {
    const { world } = this.#options.processes;
    const writes = Array.from({ length: INITIAL_KEYS - Math.min(INITIAL_KEYS, this.#written) }, () =>
      this.#through((node) => this.#write(node)),
    );
    await world.settle(Promise.all(writes));
    await world.run({ forMs: PROPAGATION_MS });
    this.#probe(++this.#round);
  }

  pause(): void {
    this.#round += 1;
    for (const expectation of this.#expectations) expectation.failingSinceMs = undefined;
  }

  /** Reads every key once more. */
  async finish(): Promise<void> {
    const { processes, violations } = this.#options;
    this.pause();
    await processes.world.run({ forMs: PROPAGATION_MS });
    const reads = this.#expectations.map((each) => this.#through((node) => this.#read(node, each, this.#round)));
    await processes.world.settle(Promise.all(reads));
    const failing = this.#expectations.find(({ failingSinceMs }) => failingSinceMs !== undefined);
    if (failing !== undefined) violations.report('availability', `${failing.key} is unavailable after a deployment`);
  }

  #probe(round: number): void {
    const { processes, random } = this.#options;
    if (round !== this.#round) return;
    const failing = this.#expectations.filter(({ failingSinceMs }) => failingSinceMs !== undefined);
    const sample = Array.from({ length: READS_PER_PROBE }, () => random.pick(this.#expectations));
    for (const each of [...failing, ...sample]) void this.#through((node) => this.#read(node, each, round));
    void this.#through((node) => this.#write(node));
    processes.world.at(processes.world.nowMs + PROBE_MS, 'the probe runs', () => this.#probe(round));
  }

  #through(call: (node: DataNode) => Promise<void>): Promise<void> {
    const { processes, random } = this.#options;
    const name = random.pick([...this.serving]);
    const node = processes.running.get(name)!;
    return processes.world.node(name).call(() => call(node).catch(ignoreUnavailable));
  }

  /** Writes a new key, and deletes every fourth one again. */
  async #write(node: DataNode): Promise<void> {
    const { processes, replicas } = this.#options;
    const store = node.store('probe', this.#storeOptions);
    const isDeleted = ++this.#written % 4 === 0;
    const key = `key ${this.#written}`;
    await store.set(key, key);
    if (isDeleted) await store.delete(key);
    const visibleFromMs = processes.world.nowMs + (replicas === undefined ? PROPAGATION_MS : 0);
    this.#expectations.push({ key, value: isDeleted ? undefined : key, visibleFromMs });
  }

  async #read(node: DataNode, expectation: Expectation, round: number): Promise<void> {
    const { processes, violations } = this.#options;
    const { key, value, visibleFromMs } = expectation;
    const startedMs = processes.world.nowMs;
    try {
      const found = await node.store('probe', this.#storeOptions).get(key);
      expectation.failingSinceMs = undefined;
      if (found !== value && startedMs >= visibleFromMs)
        violations.report('deployment', `${node.address} reads ${found} for ${key} in a deployment, not ${value}`);
    } catch (error) {
      ignoreUnavailable(error);
      if (round !== this.#round) return;
      expectation.failingSinceMs ??= startedMs;
      if (processes.world.nowMs - expectation.failingSinceMs > UNAVAILABLE_MAX_MS)
        violations.report('availability', `${key} is unavailable for over ${UNAVAILABLE_MAX_MS} ms: ${error}`);
    }
  }
}
