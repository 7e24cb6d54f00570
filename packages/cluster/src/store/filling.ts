/** Whether a process has had the data of the others yet; and, until then, whether what it has is merely older, or a part. */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { NodeTransport } from '../transport/index.ts';
import type { DataHost } from './data-host.ts';
import type { StoreDisk } from './disk/store-disk.ts';

/** So many changes, and bytes, may come of two that have nothing, and meet. */
const FEW = 100;
const FEW_BYTES = 256 * 1024;
/** Most have all before that, and write no note. */
const NOTE_MS = 250;

export class Filling implements Disposable {
  readonly #host: Pick<DataHost, 'replicator' | 'records'>;
  readonly #wasWhole: boolean;
  #hasArrived = false;
  #hasWaitedInVain = false;
  /** When it first reached somebody. */
  #ownBytes: number | undefined;
  #timer: Disposable | undefined;

  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    host: Pick<DataHost, 'replicator' | 'records'>,
    transport: Pick<NodeTransport, 'onReachable'>,
    disk: StoreDisk | undefined,
  ) {
    const { replicator } = host;
    this.#host = host;
    this.#wasWhole = disk?.isNew === false && disk.forgotten === undefined;
    const look = (): void => {
      const { heard, reachable } = replicator;
      this.#hasArrived ||= heard.size > 0 && heard.size === reachable.size;
      if (this.#hasArrived && disk?.isNew === true) void disk.remembered();
    };
    replicator.onHeard(look);
    transport.onReachable(() => {
      look();
      if (this.#wasWhole || this.#ownBytes !== undefined) return;
      host.records.measure();
      this.#ownBytes = host.records.bytes;
      if (disk?.isNew !== true || this.#ownBytes > FEW_BYTES) return;
      // Else it would pass for whole at the next start.
      this.#timer = env.timers.at(Instant.add(env.clock.monotonic(), NOTE_MS), () => {
        if (this.isArriving) disk.lacks('it was new, and had not got all data yet');
      });
    });
  }

  get isArriving(): boolean {
    const { heard, reachable } = this.#host.replicator;
    return !this.#hasArrived && heard.size < reachable.size;
  }

  /** Also when those have gone from whom the rest was coming. */
  get hasOnlyPart(): boolean {
    if (this.#wasWhole || this.#hasArrived) return false;
    if (this.#hasWaitedInVain) return true;
    // One that began alone may be the first, and be giving all to a newcomer.
    const { replicator, records } = this.#host;
    const { changesReceived } = replicator.counts;
    const hasGrown = changesReceived > 0 && records.bytes > 2 * (this.#ownBytes ?? records.bytes) + FEW_BYTES;
    return hasGrown || changesReceived > Math.max(FEW, this.#keys / 2);
  }

  /** The process waits no longer. */
  start(): void {
    this.#hasWaitedInVain = this.isArriving;
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  get #keys(): number {
    return [...this.#host.records.namespaces].reduce((sum, { size }) => sum + size, 0);
  }
}
