/**
 * Injects a list of faults into a world, restarts nodes that die of them, and finally heals everything. A scenario
 * checks safety during the faults and liveness afterwards.
 *
 * @example
 * const profile = drawProfile({ seed, nodes, durationMs: 10_000 });
 * const world = new World(worldOptions(profile));
 * const nemesis = new Nemesis(world, { nodes, faults: planFaults(profile) });
 * // Start the nodes here.
 * await world.run({ forMs: profile.durationMs });
 * nemesis.heal();
 */
import type { Cut } from '../net/index.ts';
import type { SimNode, World } from '../world/index.ts';
import { describeFault, type Fault, type FaultKind, LEADER } from './fault.ts';

export interface NemesisOptions {
  readonly nodes: readonly string[];
  readonly faults: readonly Fault[];
  /** Returns the current leader. Faults that target `@leader` are skipped if there is none. */
  readonly leader?: () => string | undefined;
  /** Decides whether a bit may be flipped in this file now. Default: always. */
  readonly mayFlip?: (path: string, node: string) => boolean;
  /**
   * Decides whether a node's disk may now be replaced by an empty one (`all`) or an older copy (`some`). Use it to stay
   * within the system's fault model, since not every loss of data is detectable. Default: always.
   */
  readonly mayForget?: (node: string, what: 'all' | 'some') => boolean;
  /** Delay before a node that exited by itself is restarted, as by a supervisor. Default 200; Infinity disables it. */
  readonly restartAfterMs?: number;
  /** Called when a fault begins and when it ends. Not called for skipped faults. */
  readonly onFault?: ((fault: Fault, phase: 'begins' | 'ends') => void) | undefined;
}

type Undo = () => void;

/** Maximum number of attempts at a disk rollback that `mayForget` does not allow yet. */
const PUT_BACK_ATTEMPTS = 40;
const PUT_BACK_AGAIN_MS = 50;

/** Injects a list of faults into a world, until `heal` is called. */
export class Nemesis {
  /** How many faults of each kind have begun. */
  readonly injected: Map<FaultKind, number> = new Map();
  /** Number of faults skipped because they had no target: no leader, or a node that was already down. */
  skipped = 0;
  readonly #world: World;
  readonly #options: NemesisOptions;
  readonly #waiting = new Set<Disposable>();
  readonly #active = new Set<Undo>();
  /** Nodes stopped by a fault that will also restart them. */
  readonly #down = new Set<SimNode>();
  readonly #driftsPpm = new Map<SimNode, number>();
  #isHealed = false;

  /** Schedules the faults, with times relative to now. */
  constructor(world: World, options: NemesisOptions) {
    this.#world = world;
    this.#options = options;
    const beganMs = world.nowMs;
    for (const fault of options.faults) {
      const event = world.at(beganMs + fault.atMs, describeFault(fault), () => {
        this.#waiting.delete(event);
        this.#begin(fault);
      });
      this.#waiting.add(event);
    }
    for (const node of this.#nodes(options.nodes)) {
      this.#driftsPpm.set(node, (node.clock.rate - 1) * 1e6);
      node.onEnd((by) => this.#ended(node, by));
    }
  }

  /** Ends all faults, cancels future ones, and starts or resumes every node. Data that faults destroyed stays lost. */
  heal(): void {
    this.#isHealed = true;
    for (const event of this.#waiting) event[Symbol.dispose]();
    this.#waiting.clear();
    for (const undo of this.#active) undo();
    this.#active.clear();
    this.#world.net.heal();
    for (const node of this.#nodes(this.#options.nodes)) {
      node.disk.heal();
      node.clock.heal();
      if (node.isPaused) node.resume();
      if (!node.isRunning && node.incarnation > 0) node.start();
    }
    this.#world.engine.record(-1, 'everything is healed');
  }

  #begin(fault: Fault): void {
    const end = this.#apply(fault);
    if (end === undefined) {
      this.skipped += 1;
      return;
    }
    const { onFault } = this.#options;
    onFault?.(fault, 'begins');
    const undo = (): void => {
      end();
      onFault?.(fault, 'ends');
    };
    this.injected.set(fault.kind, (this.injected.get(fault.kind) ?? 0) + 1);
    this.#world.engine.record(-1, describeFault(fault));
    this.#active.add(undo);
    const event = this.#world.at(this.#world.nowMs + fault.forMs, `end of ${fault.kind}`, () => {
      this.#waiting.delete(event);
      if (this.#active.delete(undo)) undo();
    });
    this.#waiting.add(event);
  }

  /** Starts a fault and returns a function that ends it, or undefined if it has no target. */
  #apply(fault: Fault): Undo | undefined {
    const { net } = this.#world;
    if (fault.kind === 'cut') {
      const cuts = this.#cuts(fault.cuts);
      return cuts === undefined ? undefined : disposing([net.cut(cuts)]);
    }
    if (fault.kind === 'degrade') return disposing([net.degrade(fault.quality)]);
    const nodes = this.#nodes(fault.nodes);
    if (nodes.length === 0) return undefined;
    switch (fault.kind) {
      case 'clog':
        return disposing(nodes.flatMap(({ name }) => [net.hold({ from: name }), net.hold({ to: name })]));
      case 'reset':
        return each(nodes, (node) => this.#reset(node));
      case 'kill':
        return this.#takeDown(nodes, (node) => node.kill());
      case 'crash':
        return this.#takeDown(nodes, (node) => node.crash());
      case 'bit-flip':
        return this.#takeDown(nodes, (node) => {
          node.kill();
          this.#flip(node);
        });
      case 'new-disk':
        return this.#takeDown(
          nodes.filter((node) => node.isRunning && this.#mayForget(node.name, 'all')),
          (node) => {
            node.kill();
            node.wipeDisk();
          },
        );
      case 'old-disk':
        return each(
          nodes.filter((node) => node.isRunning),
          (node) => {
            const copy = node.disk.copy();
            return () => this.#putBack(node, copy, PUT_BACK_ATTEMPTS);
          },
        );
      case 'pause':
      case 'suspend':
        return each(
          nodes.filter((node) => node.isRunning && !node.isPaused),
          (node) => {
            const { incarnation } = node;
            if (fault.kind === 'pause') node.pause();
            else node.suspend();
            return () => {
              if (node.incarnation === incarnation && node.isPaused) node.resume();
            };
          },
        );
      case 'drift':
        return each(nodes, (node) => {
          node.clock.setDriftPpm(fault.ppm);
          return () => node.clock.setDriftPpm(this.#driftsPpm.get(node) ?? 0);
        });
      case 'jump':
        return each(nodes, (node) => {
          node.clock.jump(fault.byMs);
          return () => node.clock.jump(-fault.byMs);
        });
      case 'strobe':
        return each(nodes, (node) => this.#strobe(node, fault.byMs, fault.periodMs));
      default:
        return each(nodes, (node) => disturbDisk(fault, node));
    }
  }

  /** Resolves `@leader` in a list of cuts, dropping self-links. Returns undefined if there is no leader. */
  #cuts(cuts: readonly Cut[]): readonly Cut[] | undefined {
    if (!cuts.some(({ from, to }) => from === LEADER || to === LEADER)) return cuts;
    const leader = this.#options.leader?.();
    if (leader === undefined) return undefined;
    const named = (name: string): string => (name === LEADER ? leader : name);
    return cuts.map(({ from, to }) => ({ from: named(from), to: named(to) })).filter(({ from, to }) => from !== to);
  }

  #nodes(names: readonly string[]): SimNode[] {
    const resolved = names.map((name) => (name === LEADER ? this.#options.leader?.() : name));
    return resolved.filter((name) => name !== undefined).map((name) => this.#world.node(name));
  }

  /** Stops the running nodes with `down`, and returns a function that restarts them. */
  #takeDown(nodes: readonly SimNode[], down: (node: SimNode) => void): Undo | undefined {
    return each(
      nodes.filter((node) => node.isRunning),
      (node) => {
        this.#down.add(node);
        down(node);
        return () => {
          this.#down.delete(node);
          if (!node.isRunning) node.start();
        };
      },
    );
  }

  /** Rolls a node's disk back to `copy`, now or as soon as `mayForget` allows it. */
  #putBack(node: SimNode, copy: ReturnType<SimNode['disk']['copy']>, attempts: number): void {
    if (node.isRunning && !node.isPaused && this.#mayForget(node.name, 'some')) {
      node.kill();
      node.putBackDisk(copy);
      node.start();
    } else if (attempts > 1 && !this.#isHealed) {
      const event = this.#world.at(this.#world.nowMs + PUT_BACK_AGAIN_MS, 'retry disk rollback', () => {
        this.#waiting.delete(event);
        this.#putBack(node, copy, attempts - 1);
      });
      this.#waiting.add(event);
    }
  }

  #mayForget(node: string, what: 'all' | 'some'): boolean {
    return this.#options.mayForget?.(node, what) ?? true;
  }

  #flip(node: SimNode): void {
    const { mayFlip = () => true } = this.#options;
    const flip = node.disk.flipRandomBit((path) => mayFlip(path, node.name));
    if (flip !== undefined)
      this.#world.engine.record(node.id, `bit ${flip.bit} of byte ${flip.offset} of ${flip.path} flips`);
  }

  #reset(node: SimNode): Undo {
    for (const other of this.#world.nodes) if (other !== node) this.#world.net.resetConnections(node.name, other.name);
    return () => {};
  }

  #strobe(node: SimNode, byMs: number, periodMs: number): Undo {
    let isAway = false;
    let next: Disposable | undefined;
    const swing = (): void => {
      node.clock.jump(isAway ? -byMs : byMs);
      isAway = !isAway;
      next = this.#world.at(this.#world.nowMs + periodMs, 'strobe', swing);
    };
    swing();
    return () => {
      next?.[Symbol.dispose]();
      if (isAway) node.clock.jump(-byMs);
    };
  }

  #ended(node: SimNode, by: 'itself' | 'others'): void {
    const afterMs = this.#options.restartAfterMs ?? 200;
    if (by === 'others' || afterMs === Number.POSITIVE_INFINITY) return;
    const event = this.#world.at(this.#world.nowMs + afterMs, 'supervisor', () => {
      this.#waiting.delete(event);
      if (!node.isRunning && !this.#down.has(node)) node.start();
    });
    if (!this.#isHealed) this.#waiting.add(event);
  }
}

/** Starts a disk fault and returns a function that ends it. */
function disturbDisk(fault: Fault, node: SimNode): Undo {
  const { disk } = node;
  switch (fault.kind) {
    case 'slow-disk':
      return disk.slowDown(fault.factor);
    case 'stuck-sync':
      disk.stall('sync');
      return () => disk.unstall();
    case 'disk-full':
      return fillDisk(node, fault.freeBytes);
    case 'failed-sync':
      disk.faults.failNext('sync');
      return () => {};
    case 'failed-write':
      disk.faults.failNext('write');
      return () => {};
    default:
      throw new RangeError(`${fault.kind} is not a disk fault`);
  }
}

function fillDisk(node: SimNode, freeBytes: number): Undo {
  const before = node.disk.capacityBytes;
  node.disk.capacityBytes = Math.min(before, node.disk.usedBytes + freeBytes);
  return () => {
    node.disk.capacityBytes = Math.max(before, node.disk.capacityBytes);
  };
}

function each(nodes: readonly SimNode[], apply: (node: SimNode) => Undo): Undo | undefined {
  if (nodes.length === 0) return undefined;
  const undos = nodes.map(apply);
  return () => {
    for (const undo of undos) undo();
  };
}

function disposing(disposables: readonly Disposable[]): Undo {
  return () => {
    for (const disposable of disposables) disposable[Symbol.dispose]();
  };
}
