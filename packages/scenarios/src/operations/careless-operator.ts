/**
 * Takes an operator's steps in any order, including those that the manual forbids. That may lose data, or leave several
 * clusters running. But no member may mix their histories, and recovering from any member must end the confusion.
 */
import { Kv } from '@quorate/cluster/kv';
import type { CoreNode } from '@quorate/cluster/node';
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import type { SeededStream } from '@quorate/sim/random';
import type { Violations } from '../core/violations.ts';
import { CHAIN_PREFIX, HistoryCheck } from './history-check.ts';
import { attempt } from './load.ts';
import type { OperatedCluster } from './operated-cluster.ts';
import { type Operator, OUTAGE_MS } from './operator.ts';
import type { RisingNumbers } from './rising-numbers.ts';

const STEPS = ['stop', 'start', 'wipe', 'wipe', 'restore', 'restore', 'recover'] as const;
const STEP_COUNT = { least: 2, most: 6 };
/** Long enough for nothing, for a part of an election, and for a founding. */
const PAUSES_MS = [0, 150, 500, 1000];
const MEAN_WRITE_PAUSE_MS = 250;
const SETTLE_MS = 600;
const POLL_MS = 50;

interface CarelessParts {
  readonly cluster: OperatedCluster;
  readonly random: SeededStream;
  readonly violations: Violations;
  readonly numbers: RisingNumbers;
}

export class CarelessOperator {
  /** The steps that were begun, in order. */
  readonly steps: string[] = [];
  readonly #parts: CarelessParts;
  readonly #check: HistoryCheck;
  /** The members whose disks have not been erased since the first step. */
  readonly #survivors = new Set<string>();
  #backup: readonly Uint8Array[] = [];
  #writes = 0;
  #isWriting = true;

  constructor(parts: CarelessParts) {
    this.#parts = parts;
    this.#check = new HistoryCheck((what) => parts.violations.report('one-history', what));
  }

  /** Checks a member, and writes through it, for as long as its process runs. */
  async attend(env: Env, node: CoreNode): Promise<void> {
    this.#check.follow(node.status.name, node);
    const kv = new Kv(node.ranges.store(undefined), env);
    const repeat = async (write: () => Promise<void>): Promise<void> => {
      while (this.#isWriting) {
        if (node.status.raft.leader !== undefined) await attempt(write());
        await sleep(env, 2 * MEAN_WRITE_PAUSE_MS * this.#parts.random.float());
      }
    };
    await Promise.all([repeat(() => this.#extendChain(node, false)), repeat(() => this.#markStore(node, kv, false))]);
  }

  /** The cluster must be healthy. Rejects with `Stuck`. */
  async run(env: Env, operator: Operator): Promise<void> {
    const { cluster, random } = this.#parts;
    const haveKeys = (): boolean => cluster.names.every((name) => this.#check.lengthOf(name) > 0);
    await operator.until('all members have a key', haveKeys, POLL_MS);
    const steps = Array.from({ length: random.between(STEP_COUNT.least, STEP_COUNT.most) }, () => random.pick(STEPS));
    if (steps.includes('restore')) this.#backup = await operator.takeBackup();
    for (const name of cluster.names) this.#survivors.add(name);
    for (const step of steps) {
      const share = random.pick([0.4, 0.7]);
      const some = cluster.names.filter(() => random.chance(share));
      const chosen = step === 'recover' || some.length === 0 ? [random.pick(cluster.names)] : some;
      if (step !== 'start' && random.chance(0.5)) for (const name of cluster.names) this.#stop(name);
      this.steps.push(step);
      env.log.info(`${step} ${chosen.join(' ')}`);
      await this.#take(step, chosen, operator);
      await sleep(env, random.pick(PAUSES_MS));
    }
    env.log.info('start all');
    for (const name of cluster.names) cluster.start(name);
    await sleep(env, SETTLE_MS);
    this.#compareRanges();
    await operator.until('the members with another history say so', () => this.#areRivalsReported(), POLL_MS);
    await this.#recoverFromOne(env, operator);
  }

  async #take(step: (typeof STEPS)[number], names: readonly string[], operator: Operator): Promise<void> {
    const { cluster, random } = this.#parts;
    // An operator forgets `--attempt`, so that the new cluster gets the id of an earlier one.
    const origin = random.pick(['once', 'once', 'again']);
    for (const name of names) {
      if (step !== 'start') this.#stop(name);
      if (step === 'wipe' || step === 'restore') this.#wipe(name);
      if (step === 'restore') cluster.restore(name, this.#backup, origin);
      else if (step === 'recover') this.#recover(name);
      else if (step !== 'stop') cluster.start(name);
    }
    if (step === 'restore' || step === 'recover') await operator.untilCommandsHaveEnded();
  }

  #stop(name: string): void {
    const machine = this.#parts.cluster.machine(name);
    if (this.#parts.random.chance(0.5)) machine.crash();
    else machine.kill();
  }

  #wipe(name: string): void {
    this.#parts.cluster.discardDisk(name);
    this.#check.forget(name);
    this.#survivors.delete(name);
  }

  #recover(name: string): void {
    // The member may have applied keys that only other disks had stored.
    this.#check.forget(name);
    this.#parts.cluster.recover(name);
  }

  #extendChain({ core, status }: CoreNode, mustRise: boolean): Promise<void> {
    const key = new TextEncoder().encode(`${CHAIN_PREFIX}${this.#writes++}`);
    const value = new TextEncoder().encode(String(status.clusterId));
    return this.#parts.numbers.revision(() => core.write({ kind: 'put', key, value }), mustRise);
  }

  /** Marks the transactional store with the founding of the core, and expects no mark of another one. */
  async #markStore({ status }: CoreNode, kv: Kv, mustRise: boolean): Promise<void> {
    const { name, clusterId } = status;
    const founding = this.#check.foundingOf(name, clusterId);
    if (founding === undefined) return;
    const prefix = ['a', 'foundings', clusterId];
    const mark = kv.atomic().set([...prefix, founding, this.#writes++], true);
    await this.#parts.numbers.versionstamp(() => mark.commit(), mustRise);
    for await (const { key } of kv.list({ prefix })) {
      if (key[3] === founding) continue;
      const what = `the core of ${name} began with ${founding}, but its ranges with ${String(key[3])}`;
      return this.#parts.violations.report('one-history', what);
    }
  }

  /** Followers serve no reads, so their keys are compared by their size. */
  #compareRanges(): void {
    const sizes = new Map<string, { readonly name: string; readonly keys: number }>();
    for (const [name, { node }] of this.#parts.cluster.running) {
      const founding = this.#check.foundingOf(name, node.status.clusterId);
      if (founding === undefined || reportsRivals(node)) continue;
      for (const { range, appliedIndex, keys, isCatchingUp } of node.ranges.replicas()) {
        if (isCatchingUp) continue;
        const known = sizes.getOrInsert(`${founding} ${range} ${appliedIndex}`, { name, keys });
        const what = `range ${range} has ${keys} keys on ${name}, and ${known.keys} on ${known.name}, at one index`;
        if (known.keys !== keys) this.#parts.violations.report('one-history', what);
      }
    }
  }

  #areRivalsReported(): boolean {
    const nodes = Array.from(this.#parts.cluster.running.values(), ({ node }) => node);
    const foundingOf = ({ status }: CoreNode): string | undefined =>
      this.#check.foundingOf(status.name, status.clusterId);
    const isRival = (node: CoreNode, other: CoreNode): boolean =>
      node.core.members.some(({ id }) => id === other.status.memberId) &&
      foundingOf(node) !== undefined &&
      ![undefined, foundingOf(node)].includes(foundingOf(other));
    return nodes.every((node) => reportsRivals(node) || !nodes.some((other) => isRival(node, other)));
  }

  /** Follows the advice that a refused member gives. */
  async #recoverFromOne(env: Env, operator: Operator): Promise<void> {
    const { cluster, random, violations } = this.#parts;
    const withData = cluster.names.filter((name) => this.#check.lengthOf(name) > 0);
    const survivors = withData.filter((name) => this.#survivors.has(name));
    if (withData.length === 0) return;
    const name = random.pick(survivors.length > 0 ? survivors : withData);
    const keys = this.#check.lengthOf(name);
    this.#isWriting = false;
    for (const each of cluster.names) {
      // A wiped member may wait to join forever.
      if (cluster.running.has(each)) void cluster.machine(each).stop();
      else cluster.machine(each).kill();
    }
    await operator.until('all have stopped', () => !cluster.names.some((each) => cluster.machine(each).isRunning));
    await sleep(env, OUTAGE_MS);
    env.log.info(`recover ${name} alone`);
    this.#recover(name);
    await operator.until(`${name} is ready`, () => cluster.isReady(name), POLL_MS);
    const writes = async (): Promise<boolean> => {
      const written = await operator.on(name, async ({ node }, own) => {
        await this.#extendChain(node, true);
        await sleep(own, 1);
        await this.#markStore(node, new Kv(node.ranges.store(undefined), own), true);
        return true;
      });
      return written === true;
    };
    await operator.until(`${name} accepts writes`, writes);
    const kept = this.#check.lengthOf(name);
    if (kept <= keys) violations.report('one-history', `${name} had ${keys} keys, and has recovered ${kept - 1}`);
  }
}

function reportsRivals(node: CoreNode): boolean {
  return node.health().stores.some(({ problems }) => problems.some(({ code }) => code === 'other-history'));
}
