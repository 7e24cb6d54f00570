/**
 * Gives a node an older copy of its disk and its engine.
 *
 * The others cannot always tell such a node from one that lags, and it may vote. That is within the fault model only
 * if no group depends on what it forgets. Under load there is hardly a moment at which that holds for all groups, so
 * the node is killed first, and gets the copy once the others have stored everything that it had.
 */
import type { CoreNode } from '@quorate/cluster/node';
import type { Fault } from '@quorate/sim/nemesis';
import type { SimNode, World } from '@quorate/sim/world';
import type { KvCluster } from './kv-cluster.ts';

const POLL_MS = 50;
const POLLS_MAX = 60;
const CORE = -1;
/** An applied entry is on the disk after this long, unless a fault delays it. */
const SYNC_MS = 200;
const DELAYING: readonly Fault['kind'][] = ['slow-disk', 'stuck-sync', 'pause', 'suspend'];

type Positions = ReadonlyMap<number, { readonly appliedIndex: number; readonly lastIndex: number }>;

export class DiskRollback {
  /** The nodes that have got an older disk. They may notice that, and exit. */
  readonly rewound: Set<string> = new Set();
  readonly #world: World;
  readonly #cluster: KvCluster;
  readonly #mayLoseData: () => boolean;
  readonly #delays: readonly Fault[];
  readonly #startMs: number;
  #isOver = false;

  /** Schedules the `old-disk` faults among `faults`. A copy is taken at a fault's start, and put back after its end. */
  constructor(world: World, cluster: KvCluster, faults: readonly Fault[], mayLoseData: () => boolean) {
    this.#world = world;
    this.#cluster = cluster;
    this.#mayLoseData = mayLoseData;
    this.#delays = faults.filter(({ kind }) => DELAYING.includes(kind));
    this.#startMs = world.nowMs;
    for (const fault of faults) {
      if (fault.kind !== 'old-disk') continue;
      const name = fault.nodes.find((each) => cluster.names.includes(each)) ?? cluster.names[0]!;
      this.#after(fault.atMs, () => this.#copy(world.node(name), fault.forMs));
    }
  }

  end(): void {
    this.#isOver = true;
  }

  #copy(machine: SimNode, forMs: number): void {
    const node = this.#cluster.running.get(machine.name);
    if (node === undefined) return;
    const [disk, putBackEngine, copied] = [
      machine.disk.copy(),
      this.#cluster.engines.copy(machine.name),
      positionsOf(node),
    ];
    const putBack = (last: Positions): void => {
      machine.putBackDisk(disk);
      putBackEngine();
      this.rewound.add(machine.name);
      const isRolledBack = (group: number): boolean => (copied.get(group)?.lastIndex ?? 0) < last.get(group)!.lastIndex;
      if ([...last.keys()].some((group) => group > 0 && isRolledBack(group))) this.#world.mark('range rolled back');
    };
    this.#after(forMs, () => this.#poll(this.#mayLoseData, () => this.#takeDown(machine, putBack)));
  }

  #takeDown(machine: SimNode, putBack: (last: Positions) => void): void {
    const last = positionsOf(this.#cluster.running.get(machine.name)!);
    const { incarnation } = machine;
    machine.kill();
    /** Since when the others have applied exactly what the node had, by group. */
    const wasIdle = new Map<number, number>();
    // Another fault that ends meanwhile may start the node.
    const start = (): void => void (machine.incarnation === incarnation && machine.start());
    this.#poll(
      () => machine.incarnation === incarnation && this.#isNotNeeded(machine.name, last, wasIdle),
      () => {
        putBack(last);
        start();
      },
      start,
    );
  }

  #isNotNeeded(name: string, last: Positions, wasIdle: Map<number, number>): boolean {
    const others = this.#cluster.names.filter((other) => other !== name);
    const all = others.flatMap((other) => this.#cluster.running.get(other) ?? []).map(positionsOf);
    const { nowMs } = this.#world;
    const elapsedMs = nowMs - this.#startMs;
    const mayDelaySyncs = this.#delays.some(({ atMs, forMs }) => atMs <= elapsedMs && elapsedMs <= atMs + forMs);
    if (all.length < others.length || mayDelaySyncs) wasIdle.clear();
    const isStored = ([group, { lastIndex }]: [number, { readonly lastIndex: number }]): boolean => {
      const applied = all.flatMap((positions) => positions.get(group)?.appliedIndex ?? []);
      // An entry that the node never had was committed by a majority without it.
      if (applied.some((index) => index > lastIndex)) return true;
      if (all.length < others.length || applied.some((index) => index < lastIndex)) return false;
      if (!wasIdle.has(group)) wasIdle.set(group, nowMs);
      return nowMs - wasIdle.get(group)! >= SYNC_MS;
    };
    return [...last].filter(isStored).length === last.size;
  }

  #poll(holds: () => boolean, then: () => void, otherwise?: () => void, polls: number = POLLS_MAX): void {
    if (holds()) then();
    else if (polls > 1) this.#after(POLL_MS, () => this.#poll(holds, then, otherwise, polls - 1));
    else otherwise?.();
  }

  #after(ms: number, action: () => void): void {
    this.#world.at(this.#world.nowMs + ms, 'disk rollback', () => void (this.#isOver || action()));
  }
}

function positionsOf({ status, ranges }: CoreNode): Positions {
  return new Map(
    [{ range: CORE, ...status.raft }, ...ranges.replicas()].map(({ range, appliedIndex, lastIndex }) => [
      range,
      { appliedIndex, lastIndex },
    ]),
  );
}
