/**
 * A simulated disk that can lose, tear, reject and corrupt writes. On its own it is a `Disk` whose operations complete
 * immediately or step by step. In a `World`, each process gets a mount and operations take virtual time.
 *
 * @example
 * const disk = new SimDisk({ seed: 1n });
 * disk.crashAfter(7); // Power fails right after the seventh operation.
 * await Promise.race([script(disk), disk.crashed]);
 * for (const variant of disk.crashVariants()) await recover(disk.afterCrash(variant));
 */
import type { Disk, File } from '@quorate/env';
import { parseSeed, type Seed, SeededStream, type SeedInput } from '../random/index.ts';
import { type CrashVariant, drawCrash, type PendingOperation } from './crash.ts';
import { crashVariants } from './crash-variants.ts';
import { DiskFaults } from './faults.ts';
import { DiskMount, Locks } from './mount.ts';
import { DEFAULT_DISK_LATENCY, type DiskLatency, type DiskOperation, type DiskScheduler } from './operation.ts';
import type { AnyRequest } from './request.ts';
import { Volume } from './volume.ts';
import { WaitingRequests } from './waiting-requests.ts';

export interface SimDiskOptions {
  readonly seed?: SeedInput | Seed;
  /** Default 1 GiB. */
  readonly capacityBytes?: number;
  /** For a stand-alone disk: `immediate` (default) executes each operation synchronously, `stepped` on `step()`. */
  readonly completion?: 'immediate' | 'stepped';
  readonly latency?: Partial<DiskLatency>;
}

/** A simulated `Disk` with fault injection and a power failure model. */
export class SimDisk implements Disk {
  readonly faults: DiskFaults;
  readonly locks: Locks = new Locks();
  /** Resolves when the crash scheduled by `crashAfter` occurs. */
  readonly crashed: Promise<void>;
  latency: DiskLatency;
  /** A multiplier for all delays. Values above 1 simulate a latency spike. */
  latencyFactor = 1;
  #volume: Volume;
  #mount: DiskMount;
  readonly #mounts = new Set<DiskMount>();
  #operations = 0;
  #crashAfter = Number.POSITIVE_INFINITY;
  #hasCrashed = false;
  #slowed: readonly { readonly factor: number }[] = [];
  #stalledKinds: readonly string[] = [];
  readonly #waiting: WaitingRequests = new WaitingRequests();
  readonly #completion: 'immediate' | 'stepped';
  readonly #seed: Seed;
  readonly #delays: SeededStream;
  readonly #crashes: SeededStream;
  readonly #crashed: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(options: SimDiskOptions = {}) {
    this.#seed = seedOf(options.seed ?? 0n);
    this.#delays = new SeededStream(this.#seed, 'delays');
    this.#crashes = new SeededStream(this.#seed, 'crashes');
    this.faults = new DiskFaults(new SeededStream(this.#seed, 'faults'));
    this.latency = { ...DEFAULT_DISK_LATENCY, ...options.latency };
    this.#completion = options.completion ?? 'immediate';
    this.#volume = new Volume(options.capacityBytes ?? 1 << 30);
    this.#mount = this.#mounted('this process', undefined);
    this.crashed = this.#crashed.promise;
  }

  get volume(): Volume {
    return this.#volume;
  }

  /** The maximum total size of all files. */
  get capacityBytes(): number {
    return this.#volume.capacityBytes;
  }

  set capacityBytes(bytes: number) {
    this.#volume.capacityBytes = bytes;
  }

  get usedBytes(): number {
    return this.#volume.usedBytes;
  }

  /** Number of mutating operations executed so far. `writeDurably` counts as two. */
  get operations(): number {
    return this.#operations;
  }

  get hasCrashed(): boolean {
    return this.#hasCrashed;
  }

  // A stand-alone disk implements `Disk` through a built-in mount.

  makeDirectory(path: string): Promise<void> {
    return this.#mount.makeDirectory(path);
  }

  list(path: string): Promise<readonly string[]> {
    return this.#mount.list(path);
  }

  exists(path: string): Promise<boolean> {
    return this.#mount.exists(path);
  }

  open(path: string, mode: 'read' | 'write' | 'create'): Promise<File> {
    return this.#mount.open(path, mode);
  }

  rename(from: string, to: string): Promise<void> {
    return this.#mount.rename(from, to);
  }

  remove(path: string): Promise<void> {
    return this.#mount.remove(path);
  }

  syncDirectory(path: string): Promise<void> {
    return this.#mount.syncDirectory(path);
  }

  lock(path: string): Promise<AsyncDisposable> {
    return this.#mount.lock(path);
  }

  /** Creates one process's view of the disk. `owner` appears in the errors for its locks. */
  mount(owner: string, scheduler: DiskScheduler): DiskMount {
    return this.#mounted(owner, scheduler);
  }

  /**
   * Simulates the death of a process without a power failure. Its writes remain, synced or not. The seed decides which
   * of its in-flight operations were executed.
   */
  unmount(mount: DiskMount): void {
    for (const request of this.#waiting.all()) {
      if (request.mount === mount && request.mutates && this.#crashes.below(2) === 0) request.carryOutUnheard();
    }
    this.#waiting.forget(mount);
    this.#mounts.delete(mount);
    mount.end();
  }

  /**
   * Simulates a power failure. All mounts end, and `variant` (or else the seed) decides which unsynced changes survive.
   */
  crash(variant?: CrashVariant): CrashVariant {
    if (variant === undefined) this.#carryOutSome();
    for (const mount of this.#mounts) mount.end();
    this.#mounts.clear();
    this.#waiting.forget();
    const fate = variant ?? drawCrash(this.#volume.pending(), this.#crashes);
    this.#volume = this.#volume.afterCrash(fate);
    this.#mount = this.#mounted('this process', undefined);
    return fate;
  }

  /** Schedules a power failure just after `count` more mutating operations, before the last one's promise settles. */
  crashAfter(count: number): void {
    this.#crashAfter = this.#operations + count;
    if (count === 0) this.#triggerCrash();
  }

  /** Returns the unsynced changes that a power failure could lose, oldest first. */
  pending(): PendingOperation[] {
    return this.#volume.pending();
  }

  /** Enumerates the crash outcomes worth testing for the currently pending changes. */
  crashVariants(): Generator<CrashVariant> {
    return crashVariants(this.#volume.pending());
  }

  /** Returns a copy of this disk as it would be after a power failure. This disk is unchanged. */
  afterCrash(variant: CrashVariant): SimDisk {
    const disk = new SimDisk({ seed: this.#seed, latency: this.latency, completion: this.#completion });
    disk.#volume = this.#volume.afterCrash(variant);
    return disk;
  }

  /** Erases the disk. All mounts must have ended. */
  wipe(): void {
    this.#volume = new Volume(this.#volume.capacityBytes);
  }

  /** Returns a snapshot of all files, for `putBack`. */
  copy(): Volume {
    return this.#volume.copy();
  }

  /** Replaces all files with a snapshot from `copy`. All mounts must have ended. */
  putBack(copy: Volume): void {
    const { capacityBytes } = this.#volume;
    this.#volume = copy.copy();
    this.#volume.capacityBytes = capacityBytes;
  }

  /**
   * Slows the disk by `factor` until the returned function is called. Of overlapping slowdowns, the largest applies.
   */
  slowDown(factor: number): () => void {
    const slowness = { factor };
    this.#slowed = [...this.#slowed, slowness];
    this.#updateLatencyFactor();
    return () => {
      this.#slowed = this.#slowed.filter((each) => each !== slowness);
      this.#updateLatencyFactor();
    };
  }

  #updateLatencyFactor(): void {
    this.latencyFactor = Math.max(1, ...this.#slowed.map(({ factor }) => factor));
  }

  /** Operations of these kinds hang until `unstall`. */
  stall(...kinds: DiskOperation['kind'][]): void {
    this.#stalledKinds = kinds;
  }

  unstall(): void {
    this.#stalledKinds = [];
    const { stalled } = this.#waiting;
    this.#waiting.stalled = [];
    for (const request of stalled) this.enqueue(request);
  }

  /** Ends all faults. Damage that they have already caused remains. */
  heal(): void {
    this.faults.heal();
    this.#slowed = [];
    this.latencyFactor = 1;
    this.unstall();
  }

  /** Flips one bit of a file, on the device and in the cache. */
  flipBit(path: string, offset: number, bit = 0): void {
    const node = this.#volume.find(path);
    if (node?.kind !== 'file') throw new RangeError(`cannot flip a bit: there is no file at ${path}`);
    node.flipBit(offset, bit);
  }

  /**
   * Flips a random bit in a non-empty file that `accept` allows. Returns its location, or undefined if there is no such
   * file.
   */
  flipRandomBit(
    accept: (path: string) => boolean = () => true,
  ): { path: string; offset: number; bit: number } | undefined {
    const files = [...this.#volume.files()].filter(([path, file]) => file.sizeBytes > 0 && accept(path));
    if (files.length === 0) return undefined;
    files.sort(([a], [b]) => (a < b ? -1 : 1));
    const [path, file] = this.#crashes.pick(files);
    const flip = { path, offset: this.#crashes.below(file.sizeBytes), bit: this.#crashes.below(8) };
    file.flipBit(flip.offset, flip.bit);
    return flip;
  }

  /** Number of waiting operations on a stepped disk. */
  get waiting(): number {
    return this.#waiting.line.length;
  }

  /** Executes one waiting operation on a stepped disk, by default the oldest. Returns false if there is none. */
  step(index = 0): boolean {
    const [request] = this.#waiting.line.splice(index, 1);
    request?.perform();
    return request !== undefined;
  }

  /** Schedules a request. Called by `DiskRequest`. */
  enqueue(request: AnyRequest): void {
    const { scheduler } = request.mount;
    if (scheduler !== undefined) {
      this.#waiting.depart(request);
      scheduler.schedule(request, this.#delayUs(request));
    } else if (this.#completion === 'stepped') this.#waiting.line.push(request);
    else request.perform();
  }

  /** Executes a request whose delay has elapsed. Called by `DiskRequest`. */
  perform(request: AnyRequest): void {
    this.#waiting.arrive(request);
    if (!request.mount.isAlive || this.#hasCrashed) return;
    if (this.#stalledKinds.includes(request.kind)) {
      this.#waiting.stalled.push(request);
      return;
    }
    const error = this.faults.draw(request.kind, request.path);
    if (error === undefined) request.carryOut();
    else request.fail(error);
    if (request.mutates) {
      this.#operations += 1;
      if (this.#operations >= this.#crashAfter) {
        this.#triggerCrash();
        return;
      }
    }
    request.settle();
  }

  #mounted(owner: string, scheduler: DiskScheduler | undefined): DiskMount {
    const mount = new DiskMount(this, owner, scheduler);
    this.#mounts.add(mount);
    return mount;
  }

  /**
   * Applies a random half of the writes and name changes that are in flight at a power failure. They reached the page
   * cache, so they become unsynced changes.
   */
  #carryOutSome(): void {
    for (const request of this.#waiting.all()) {
      const { kind } = request;
      if ((kind === 'write' || kind === 'names') && this.#crashes.below(2) === 0) request.carryOutUnheard();
    }
  }

  #delayUs(request: AnyRequest): number {
    const transferUs = (request.sizeBytes * 1000) / this.latency.bytesPerMs;
    return Math.round((this.#delays.delayUs(this.latency[request.kind]) + transferUs) * this.latencyFactor);
  }

  #triggerCrash(): void {
    this.#hasCrashed = true;
    this.#mount.end();
    this.#crashed.resolve();
  }
}

function seedOf(seed: SeedInput | Seed): Seed {
  return typeof seed === 'object' ? seed : parseSeed(seed);
}
