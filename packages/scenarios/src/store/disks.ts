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
  readonly #slowness: number;

  constructor(random: SeededStream, maySlowDown: boolean) {
    this.#random = random;
    this.#slowness = maySlowDown ? random.pick([1, 30, 300]) : 1;
  }

  add({ disk }: SimNode): void {
    disk.slowDown(this.#slowness);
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
