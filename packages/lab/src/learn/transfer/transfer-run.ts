/** Runs one transfer in simulated time, kills a node at the chosen step, and records what the ranges' leaders do. */
import type { Client } from '@quorate/cluster/client';
import { KvError } from '@quorate/cluster/kv';
import type { Env } from '@quorate/env';
import { World, type WorldOptions } from '@quorate/sim/world';
import { BankCluster, keyOf, type Roles, sleep } from './bank-cluster.ts';
import {
  type Account,
  AMOUNT,
  type Audit,
  type Change,
  type Fault,
  type TransferEvent,
  type TransferRecord,
} from './transfer-experiment.ts';

const SEED = '1';
/** Slower than a local network, so that the steps of a commit are apart on the timeline. */
const LATENCY = { minMs: 3, meanMs: 3.5 };
const AUDIT_EVERY_MS = 10;
const RECOVERY_MS_MAX = 20_000;

/** Rejects if the cluster does not recover. */
export async function runTransfer(
  fault: Fault,
  options?: Pick<WorldOptions, 'drain' | 'guard'>,
): Promise<TransferRecord> {
  const world = new World({ seed: SEED, net: { quality: { latency: LATENCY } }, ...options });
  const cluster = new BankCluster(world);
  const [customer, auditor] = [world.node('customer'), world.node('auditor')];
  for (const machine of [customer, auditor]) machine.start(() => {});
  await world.run({ until: () => cluster.isReady });
  const roles = await world.settle(auditor.call((env) => cluster.openAccounts(env)));
  const connect = (env: Env): Promise<Client> => cluster.connectThrough(env, roles.coordinator);
  const customerClient = await world.settle(customer.call(connect));
  const auditorClient = await world.settle(auditor.call(connect));

  const run = new TransferRun(world, cluster, roles, fault);
  const finished = Promise.all([
    customer.call(() => run.transfer(customerClient)),
    auditor.call((env) => run.audit(env, auditorClient)),
  ]);
  // A failure is reported by `settle` below.
  finished.catch(() => {});
  // The simulator calls `until` between any two events, so the kill comes before the protocol's next step.
  await world.run({ until: () => run.observe(), forMs: RECOVERY_MS_MAX });
  await world.settle(finished, RECOVERY_MS_MAX);
  return { fault, leaders: roles.leaders, events: run.events, audits: run.audits };
}

class TransferRun {
  readonly events: TransferEvent[] = [];
  readonly audits: Audit[] = [];
  readonly #world: World;
  readonly #cluster: BankCluster;
  readonly #roles: Roles;
  readonly #fault: Fault;
  readonly #startMs: number;
  /** What the leaders last showed. */
  readonly #seen: { leaders: Record<Account, string>; isLocked: boolean; aborts: number };
  readonly #applied: Record<Account, number> = { ann: 0, bob: 0 };
  #isOver = false;

  constructor(world: World, cluster: BankCluster, roles: Roles, fault: Fault) {
    this.#world = world;
    this.#cluster = cluster;
    this.#roles = roles;
    this.#fault = fault;
    this.#startMs = world.nowMs;
    this.#seen = { leaders: { ...roles.leaders }, isLocked: false, aborts: 0 };
  }

  async transfer(client: Client): Promise<void> {
    this.#record({ kind: 'began', node: this.#roles.coordinator });
    try {
      await client.kv().transaction(async (tx) => {
        const [ann, bob] = await Promise.all([tx.get<number>(keyOf('ann')), tx.get<number>(keyOf('bob'))]);
        // The range of the first key that a transaction writes is its home.
        tx.set(keyOf('ann'), ann.value! - AMOUNT);
        tx.set(keyOf('bob'), bob.value! + AMOUNT);
      });
      this.#record({ kind: 'returned' });
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      this.#record({ kind: 'returned', error: `${error.code}, outcome ${error.outcome}` });
    }
  }

  /** Reads both accounts in one snapshot, again and again, and once more after the transfer has finished. */
  async audit(env: Env, client: Client): Promise<void> {
    for (;;) {
      const isLast = this.#isOver;
      const [ann, bob] = await client.kv().getMany([keyOf('ann'), keyOf('bob')]);
      this.audits.push({ atMs: this.#nowMs, ann: ann!.value as number, bob: bob!.value as number });
      if (isLast) return;
      await sleep(env, AUDIT_EVERY_MS);
    }
  }

  /**
   * Records what has changed at the leaders. Returns true once the call has returned and nothing is left to recover.
   */
  observe(): boolean {
    const seen = this.#seen;
    const [home, participant] = [this.#leaderOf('ann'), this.#leaderOf('bob')];
    if (home !== undefined && home.aborts > seen.aborts) {
      seen.aborts = home.aborts;
      this.#record({ kind: 'aborted' });
    }
    if (home !== undefined && home.decisions > 0 && !this.#has('committed')) {
      this.#record({ kind: 'committed' });
      this.#reach('commit');
    }
    if (participant !== undefined && participant.locks > 0 !== seen.isLocked) {
      seen.isLocked = !seen.isLocked;
      this.#record({ kind: seen.isLocked ? 'locked' : 'unlocked' });
      this.#reach('prepare');
    }
    this.#isOver = this.#has('returned') && home?.decisions === 0 && participant?.locks === 0;
    return this.#isOver;
  }

  /** A new leader counts once it has applied its predecessor's entries. Until then its state would mislead. */
  #leaderOf(account: Account): ReturnType<BankCluster['leaderOf']> {
    const leader = this.#cluster.leaderOf(this.#roles.ranges[account]);
    if (leader === undefined || leader.appliedIndex < this.#applied[account]) return undefined;
    this.#applied[account] = leader.appliedIndex;
    if (leader.node !== this.#seen.leaders[account]) this.#record({ kind: 'elected', node: leader.node, account });
    this.#seen.leaders[account] = leader.node;
    return leader;
  }

  #reach(step: Fault['after']): void {
    const { victim, after } = this.#fault;
    if (victim === 'nobody' || step !== after || this.#has('killed')) return;
    const node = victim === 'coordinator' ? this.#roles.coordinator : this.#seen.leaders[victim];
    this.#world.node(node).kill();
    this.#record({ kind: 'killed', node });
  }

  get #nowMs(): number {
    return Math.round(this.#world.nowMs - this.#startMs);
  }

  #has(kind: Change['kind']): boolean {
    return this.events.some((event) => event.kind === kind);
  }

  #record(change: Change): void {
    this.events.push({ ...change, atMs: this.#nowMs });
  }
}
