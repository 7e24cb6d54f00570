/** Disk faults for store processes. Most are applied while the process is down, before it restarts. */
import type { SeededStream } from '@quorate/sim/random';
import type { SimNode } from '@quorate/sim/world';
import type { StoreFault } from './faults.ts';

const CAPACITY_BYTES = 1 << 30;

type Copy = ReturnType<SimNode['disk']['copy']>;

export class Disks {
  readonly #random: SeededStream;
  readonly #copies: Map<string, Copy> = new Map();
  /** The slowdown factor for this run. It affects only writes that wait for the disk. */
  #slowness: number;
  /** Ends the slowdown of each disk. Slowdowns add up, so the old one must end before a new one begins. */
  readonly #restores: Map<string, () => void> = new Map();

  constructor(random: SeededStream, maySlowDown: boolean) {
    this.#random = random;
    this.#slowness = maySlowDown ? random.pick([1, 30, 300]) : 1;
  }

  add({ name, disk }: SimNode): void {
    this.#restores.get(name)?.();
    this.#restores.set(name, disk.slowDown(this.#slowness));
  }

  /** Limits the slowdown of these disks and of later ones. */
  limitSlowness(nodes: readonly SimNode[], slownessMax: number): void {
    this.#slowness = Math.min(this.#slowness, slownessMax);
    for (const node of nodes) this.add(node);
  }

  end(node: SimNode, fault: StoreFault): void {
    if (fault === 'crash') return node.crash();
    node.kill();
    const copy = this.#copies.get(node.name);
    if (fault === 'new-disk') node.wipeDisk();
    else if (fault === 'bit-flip') node.disk.flipRandomBit((path) => /\.(wal|snapshot)$/.test(path));
    else if (fault === 'old-disk' && copy !== undefined) node.putBackDisk(copy);
    if (this.#random.chance(0.5)) this.#copies.set(node.name, node.disk.copy());
  }

  /** Makes the disk full, so that further writes fail. */
  fill({ disk }: SimNode): void {
    disk.capacityBytes = disk.usedBytes;
  }

  restoreCapacity({ disk }: SimNode): void {
    disk.capacityBytes = CAPACITY_BYTES;
  }
}
