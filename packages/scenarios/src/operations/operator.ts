/**
 * Performs the procedures of the manual. It knows only what the product tells it, and goes on the moment that the
 * product allows it, so any answer that comes too early costs data.
 */
import type { Client } from '@quorate/cluster/client';
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import type { SeededStream } from '@quorate/sim/random';
import { type Acknowledged, attempt, connectTo, type Load } from './load.ts';
import type { OperatedCluster, Running } from './operated-cluster.ts';

/** The procedures that the operator chooses from. */
export const PROCEDURES = [
  'rolling restart',
  'replace disks',
  'replace a lost member',
  'add a member',
  'drain and remove',
  'cancel a drain',
  'back up',
  'restore',
] as const;

/** One of {@link PROCEDURES}. */
export type Procedure = (typeof PROCEDURES)[number];

const POLL_MS = 10;
const RETRY_MS = 100;
const STEP_MS_MAX = 90_000;
/** The least time that restoring or recovering takes. Failovers can put versionstamps that far beyond their floor. */
export const OUTAGE_MS = 5000;
const MEMBERS = { least: 3, most: 5 };

/** The cluster never allowed the next step. */
export class Stuck extends Error {}

export interface OperatorParts {
  readonly env: Env;
  readonly cluster: OperatedCluster;
  readonly load: Load;
  readonly random: SeededStream;
  /** Stops the applications, and returns a function that starts them again. */
  readonly stopApplications: () => () => void;
}

export class Operator {
  readonly #parts: OperatorParts;
  readonly #cluster: OperatedCluster;
  #backup: { readonly chunks: readonly Uint8Array[]; readonly acknowledged: Acknowledged } | undefined;
  #machines: number;
  #restores = 0;

  constructor(parts: OperatorParts) {
    this.#parts = parts;
    this.#cluster = parts.cluster;
    this.#machines = parts.cluster.names.length;
  }

  canPerform(procedure: Procedure): boolean {
    const members = this.#cluster.names.length;
    if (procedure === 'add a member') return members < MEMBERS.most;
    if (procedure === 'drain and remove' || procedure === 'cancel a drain') return members > MEMBERS.least;
    return procedure !== 'restore' || this.#backup !== undefined;
  }

  perform(procedure: Procedure): Promise<void> {
    const member = this.#parts.random.pick(this.#cluster.names);
    switch (procedure) {
      case 'rolling restart':
        return this.#inTurn((name) => this.#restart(name));
      case 'replace disks':
        return this.#inTurn((name) => this.#replaceDisk(name));
      case 'replace a lost member':
        return this.#whenSafeToStop(member, () => this.#replaceMember(member, `n${++this.#machines}`));
      case 'add a member':
        return this.#join(`n${++this.#machines}`);
      case 'drain and remove':
        return this.#drainAndRemove(member);
      case 'cancel a drain':
        return this.#cancelDrain(member);
      case 'back up':
        return this.#backUp();
      case 'restore':
        return this.#restore();
    }
  }

  untilAllReady(): Promise<void> {
    const cluster = this.#cluster;
    return this.until('all members are ready', () => cluster.names.every((name) => cluster.isReady(name)));
  }

  untilCommandsHaveEnded(): Promise<void> {
    return this.until('restore and recover have ended', () => this.#cluster.inCommand.size === 0);
  }

  async takeBackup(): Promise<readonly Uint8Array[]> {
    await this.#backUp();
    return this.#backup!.chunks;
  }

  /** Rejects with `Stuck` if the condition does not hold in time. */
  async until(what: string, holds: () => boolean | Promise<boolean>, pauseMs: number = POLL_MS): Promise<void> {
    const { env } = this.#parts;
    for (const deadline = env.clock.monotonic() + STEP_MS_MAX; !(await holds()); await sleep(env, pauseMs)) {
      if (env.clock.monotonic() > deadline) throw new Stuck(`waited in vain until ${what}; ${this.#problems}`);
    }
  }

  /** Runs `work` in a member's process. Resolves with undefined if it fails, or the process is or goes down. */
  async on<T>(name: string, work: (running: Running, env: Env) => Promise<T>): Promise<T | undefined> {
    const running = this.#cluster.running.get(name);
    if (running === undefined) return undefined;
    let result: { readonly value: T | undefined } | undefined;
    void this.#cluster.machine(name).call(async (env) => {
      result = { value: await attempt(work(running, env)) };
    });
    // Polling keeps the operator in its own process.
    await this.until(`${name} responds`, () => result !== undefined || this.#cluster.running.get(name) !== running);
    return result?.value;
  }

  /** Connects anew for each attempt, as a command does. */
  async command(what: string, run: (client: Client) => Promise<unknown>): Promise<void> {
    const succeeds = async (): Promise<boolean> => {
      await using client = await connectTo(this.#parts.env, () => this.#cluster.endpoints);
      return (await attempt(run(client).then(() => true))) === true;
    };
    await this.until(`${what} succeeds`, succeeds, RETRY_MS);
  }

  get #problems(): string {
    const problemsOf = (name: string): string => {
      const stores = this.#cluster.running.get(name)?.node.health().stores;
      return stores?.flatMap(({ problems }) => problems.map(({ message }) => message)).join(', ') ?? 'not running';
    };
    return this.#cluster.names.map((name) => `${name}: ${problemsOf(name) || 'healthy'}`).join('; ');
  }

  #untilSafeToStop(name: string): Promise<void> {
    const isSafe = async (): Promise<boolean> =>
      (await this.on(name, ({ node }) => node.stopAdvice()))?.isSafe === true;
    return this.until(`${name} is safe to stop`, isSafe, RETRY_MS);
  }

  /** The member is in maintenance while it is asked, because a crash between answer and action is a second outage. */
  async #whenSafeToStop(name: string, act: () => Promise<void>): Promise<void> {
    await this.#inMaintenance(name, async () => {
      await this.#untilSafeToStop(name);
      await act();
    });
  }

  async #inMaintenance(name: string, act: () => Promise<void>): Promise<void> {
    this.#cluster.inMaintenance.add(name);
    await act();
    this.#cluster.inMaintenance.delete(name);
  }

  /**
   * Either asks each member whether it may stop, or checks the cluster once and then trusts `/ready`, as Kubernetes
   * does.
   */
  async #inTurn(act: (name: string) => Promise<void>): Promise<void> {
    const { random } = this.#parts;
    const names = this.#cluster.names.map((name) => ({ name, rank: random.float() })).sort((a, b) => a.rank - b.rank);
    const trustsReadiness = random.chance(0.6);
    if (trustsReadiness) for (const { name } of names) await this.#untilSafeToStop(name);
    for (const { name } of names.slice(0, MEMBERS.least)) {
      if (trustsReadiness) await this.untilAllReady();
      await (trustsReadiness
        ? this.#inMaintenance(name, () => act(name))
        : this.#whenSafeToStop(name, () => act(name)));
    }
  }

  async #restart(name: string): Promise<void> {
    const machine = this.#cluster.machine(name);
    if (machine.isRunning) void machine.stop();
    await this.until(`${name} has stopped`, () => !machine.isRunning);
    this.#cluster.start(name);
  }

  async #replaceDisk(name: string): Promise<void> {
    if (!this.#cluster.isFounder(name)) return this.#replaceMember(name, name);
    this.#cluster.discardDisk(name);
    this.#cluster.start(name);
  }

  async #replaceMember(name: string, successor: string): Promise<void> {
    this.#cluster.discardDisk(name);
    await this.#remove(name);
    await this.#join(successor);
  }

  async #join(name: string): Promise<void> {
    this.#cluster.join(name);
    await this.until(`${name} has joined`, () => this.#cluster.isReady(name));
  }

  async #remove(name: string): Promise<void> {
    await this.command(`removing ${name}`, async (client) => {
      const id = await idOf(client, name);
      if (id !== undefined) await client.cluster.removeMember(id);
    });
    this.#cluster.forget(name);
  }

  async #drainAndRemove(name: string): Promise<void> {
    if (this.#parts.random.chance(0.5))
      await this.command(`draining ${name}`, async (client) =>
        client.ranges.drain((await idOf(client, name))!, { timeoutMs: 10_000 }),
      );
    await this.#remove(name);
    await this.#inMaintenance(name, async () => {
      // A removed node shuts down by itself, which hands its CRDT data over.
      await this.#restart(name);
      this.#cluster.discardDisk(name);
    });
  }

  async #cancelDrain(name: string): Promise<void> {
    const timeoutMs = this.#parts.random.between(50, 1500);
    await this.command(`cancelling the drain of ${name}`, async (client) => {
      const id = (await idOf(client, name))!;
      await attempt(client.ranges.drain(id, { timeoutMs }));
      await client.ranges.undrain(id, { timeoutMs: 10_000 });
    });
  }

  #backUp(): Promise<void> {
    return this.command('the backup', async (client) => {
      const { acknowledged } = this.#parts.load;
      const chunks: Uint8Array[] = [];
      for await (const chunk of client.cluster.backup()) chunks.push(chunk.slice());
      this.#backup = { chunks, acknowledged };
    });
  }

  async #restore(): Promise<void> {
    const cluster = this.#cluster;
    const { chunks, acknowledged } = this.#backup!;
    const startApplications = this.#parts.stopApplications();
    for (const name of cluster.names) cluster.discardDisk(name);
    this.#parts.load.rewind(acknowledged);
    this.#restores += 1;
    await sleep(this.#parts.env, OUTAGE_MS);
    for (const name of cluster.names) cluster.restore(name, chunks, `attempt ${this.#restores}`);
    await this.untilAllReady();
    startApplications();
  }
}

async function idOf(client: Client, name: string): Promise<number | undefined> {
  // A linearizable read first, so that the member list is current.
  await client.get('n');
  return (await client.cluster.members()).find((member) => member.name === name)?.id;
}
