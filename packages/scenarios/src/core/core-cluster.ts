/** Runs real core nodes on simulated machines. `RaftWitness` checks the Raft state machine (kernel) of each node. */

import { type CoreNode, startCoreNode } from '@quorate/cluster/node';
import type { CreateKernel } from '@quorate/cluster/raft';
import type { Env } from '@quorate/env';
import { LostDataError, membersOf, NodeId } from '@quorate/patterns/consensus/raft';
import type { SimNode, World } from '@quorate/sim/world';
import type { RaftWitness } from './checks/raft-witness.ts';
import type { Shape } from './shape.ts';
import { fakePasswords } from './users/fake-passwords.ts';
import type { Violations } from './violations.ts';

const PORT = 7410;
const DATA = '/data';
/** Errors that may end a process: failures of its disk, the network or the cluster. Any other error is a bug. */
const EXPECTED_ERRORS = ['StorageError', 'DiskError', 'NetError', 'CoreError', 'ProcessEnded'];

export function addressOf(name: string): string {
  return `${name}:${PORT}`;
}

/**
 * A machine's role when it starts. A `founder` is an initial member, and a `joiner` is added later. `out` means that it
 * is not a member and must not start a node.
 */
type MachineRole = 'founder' | 'joiner' | 'out';

export class CoreCluster {
  readonly names: readonly string[];
  /** An extra machine for replacing a member. */
  readonly spare: string;
  readonly world: World;
  readonly running: Map<string, CoreNode> = new Map();
  /** Nodes whose disk was rolled back to an older copy. They are allowed to exit when they detect it. */
  readonly rewound: Set<string> = new Set();
  readonly #shape: Shape;
  readonly #witness: RaftWitness;
  readonly #violations: Violations;
  readonly #createKernelOf: (name: string) => CreateKernel;
  readonly #roles = new Map<string, MachineRole>();

  constructor(
    world: World,
    shape: Shape,
    witness: RaftWitness,
    violations: Violations,
    createKernelOf: (name: string) => CreateKernel = (name) => witness.kernelsOf(name),
  ) {
    this.#createKernelOf = createKernelOf;
    this.world = world;
    this.#shape = shape;
    this.#witness = witness;
    this.#violations = violations;
    this.names = nodeNames(shape.nodes);
    this.spare = `n${shape.nodes + 1}`;
  }

  /** All machines that can host a node. */
  get machines(): readonly string[] {
    return [...this.names, this.spare];
  }

  get addresses(): readonly string[] {
    return this.machines.map(addressOf);
  }

  start(): void {
    for (const name of this.names) this.#startAs(name, 'founder');
  }

  /** Starts an empty machine as a new member. */
  join(name: string): void {
    this.#startAs(name, 'joiner');
  }

  /** Removes the machine permanently and wipes its disk. */
  async retire(name: string): Promise<void> {
    this.#roles.set(name, 'out');
    const node = this.world.node(name);
    if (node.isRunning) node.kill();
    this.running.delete(name);
    node.wipeDisk();
  }

  roleOf(name: string): MachineRole {
    return this.#roles.get(name) ?? 'out';
  }

  /** The current leader. If several nodes claim to be leader, this is the one with the highest term. */
  get leader(): string | undefined {
    let found: { readonly name: string; readonly term: number } | undefined;
    for (const [name, node] of this.running) {
      const { role, term } = node.status.raft;
      if (role === 'leader' && this.world.node(name).isRunning && (found === undefined || term > found.term)) {
        found = { name, term };
      }
    }
    return found?.name;
  }

  /** The members according to the leader, or undefined if there is no leader. */
  get members(): readonly string[] | undefined {
    const leader = this.leader;
    if (leader === undefined) return undefined;
    const { core, status } = this.running.get(leader)!;
    const names = new Map<number, string>(core.members.map(({ id, name }) => [id, name]));
    return [...membersOf(status.raft.configuration)].map((id) => names.get(id) ?? `member ${id}`);
  }

  /** The voters of the committed configuration. Undefined before the first membership change. */
  get voters(): readonly number[] | undefined {
    return this.#witness.configuration?.voters;
  }

  /** Checks membership in the committed configuration. A removed id never becomes a member again. */
  isMember(id: number): boolean {
    const { configuration } = this.#witness;
    return configuration === undefined || membersOf(configuration).has(NodeId.of(id));
  }

  #startAs(name: string, machineRole: MachineRole): void {
    this.#roles.set(name, machineRole);
    const machine = this.world.node(name);
    // A machine that was `out` may be running an idle process.
    if (machine.isRunning) machine.kill();
    if (machine.incarnation === 0) machine.onEnd(() => this.running.delete(name));
    machine.start((env) => this.#main(env, machine));
  }

  async #main(env: Env, machine: SimNode): Promise<CoreNode | undefined> {
    const { name } = machine;
    const machineRole = this.roleOf(name);
    if (machineRole === 'out') return undefined;
    const { incarnation } = machine;
    const { raft, segmentBytes, history, users, slices } = this.#shape;
    const founders = Object.fromEntries(this.names.map((each) => [each, addressOf(each)]));
    const membership =
      machineRole === 'founder'
        ? { initialCluster: founders }
        : { join: this.machines.filter((each) => each !== name).map(addressOf) };
    const node = await startCoreNode(env, {
      name,
      dataDirectory: DATA,
      listen: { host: name, port: PORT },
      raft,
      history,
      slices: slices?.units === 0 ? undefined : slices,
      storage: { segmentBytes, zeroAheadBytes: 4096 },
      createKernel: this.#createKernelOf(name),
      ...(users > 0 && { passwords: fakePasswords }),
      ...membership,
    });
    if (machine.incarnation !== incarnation || !machine.isRunning) return node;
    this.running.set(name, node);
    void node.removed.then(() => this.#wasRemoved(node, machine, incarnation));
    void node.fatal.then((reason) => {
      this.ended(name, reason);
      machine.exit(reason.message);
    });
    return node;
  }

  /** Stops a removed node, as `quorate serve` does. Otherwise its clients would stay connected to it. */
  #wasRemoved(node: CoreNode, machine: SimNode, incarnation: number): void {
    const { memberId } = node.status;
    if (this.isMember(memberId)) {
      this.#violations.report(
        'removal',
        `${machine.name} believes that it was removed, but member ${memberId} is still in the configuration`,
      );
    }
    this.world.at(this.world.nowMs, 'removed', () => {
      if (machine.incarnation === incarnation && machine.isRunning) void this.retire(machine.name);
    });
  }

  /** Handles a process that died of `error`, and reports a violation if the error is unexpected. */
  ended(name: string, error: unknown): void {
    const reason = rootOf(error);
    this.world.mark(`process ended: ${reason.name}`);
    if (EXPECTED_ERRORS.includes(reason.name)) return;
    if (reason instanceof LostDataError && this.rewound.has(name)) {
      this.world.mark('an older copy of a disk was noticed');
      return;
    }
    this.#violations.report('no-crash', `${name} crashed with ${reason.stack ?? reason.message}`);
  }
}

export function nodeNames(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `n${i + 1}`);
}

function rootOf(error: unknown): Error {
  if (!(error instanceof Error)) return new Error(String(error));
  return error.cause instanceof Error ? rootOf(error.cause) : error;
}
