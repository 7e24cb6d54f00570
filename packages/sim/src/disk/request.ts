import type { DiskError } from '@quorate/env';
import type { DiskOperationKind } from './faults.ts';
import type { DiskMount } from './mount.ts';
import type { DiskOperation } from './operation.ts';

/** The `slot` of a request that is not in flight. */
export const NOT_IN_FLIGHT = -1;

/** A process's disk request and its promise. Subclasses define its effect on the volume. */
export abstract class DiskRequest<T> implements DiskOperation {
  readonly mount: DiskMount;
  readonly kind: DiskOperationKind;
  readonly path: string;
  readonly sizeBytes: number;
  /** True if the request can change the state after a crash. Only such requests count for `crashAfter`. */
  readonly mutates: boolean;
  /** The request's index in the list of in-flight requests. Managed by `SimDisk`. */
  slot: number = NOT_IN_FLIGHT;
  #resolve: ((value: T) => void) | undefined;
  #reject: ((error: unknown) => void) | undefined;
  #value: T | undefined;
  #error: unknown;

  constructor(mount: DiskMount, kind: DiskOperationKind, path: string, sizeBytes: number, mutates: boolean) {
    this.mount = mount;
    this.kind = kind;
    this.path = path;
    this.sizeBytes = sizeBytes;
    this.mutates = mutates;
  }

  /** The data of a write. */
  get chunks(): readonly Uint8Array[] | undefined {
    return undefined;
  }

  /** Called when the request is submitted, before any delay. */
  begin(): void {}

  /** Returns the promise's value or throws a `DiskError`. */
  abstract run(): T;

  /** The effect on the volume when a fault is injected. Default: none. */
  runFailing(): void {}

  /** Returns a follow-up request that completes the same promise, if any. */
  next(): DiskRequest<T> | undefined {
    return undefined;
  }

  submit(): Promise<T> {
    return new Promise((resolve, reject) => this.#enqueue(resolve, reject));
  }

  perform(): void {
    this.mount.disk.perform(this);
  }

  /** Applies the request to the volume. `settle` later reports the result to the caller. */
  carryOut(): void {
    try {
      this.#value = this.run();
    } catch (error) {
      this.#error = error;
    }
  }

  fail(error: DiskError): void {
    try {
      this.runFailing();
    } catch {
      // Report the injected error instead.
    }
    this.#error = error;
  }

  /** Applies the request to the volume after its process has ended. */
  carryOutUnheard(): void {
    try {
      this.run();
    } catch {
      // There is no caller left to report it to.
    }
  }

  settle(): void {
    if (this.#error !== undefined) {
      this.#reject!(this.#error);
      return;
    }
    const next = this.next();
    if (next === undefined) this.#resolve!(this.#value as T);
    else next.#enqueue(this.#resolve!, this.#reject!);
  }

  #enqueue(resolve: (value: T) => void, reject: (error: unknown) => void): void {
    this.#resolve = resolve;
    this.#reject = reject;
    if (!this.mount.isAlive) return;
    this.begin();
    this.mount.disk.enqueue(this);
  }
}

/** A request of any result type, as the disk sees it. */
export type AnyRequest = Omit<DiskRequest<unknown>, 'run' | 'next' | 'submit'>;

/** A request defined by a closure, for operations too rare to need their own class. */
export class ActionRequest<T> extends DiskRequest<T> {
  readonly #action: () => T;

  constructor(mount: DiskMount, kind: 'query' | 'names', path: string, action: () => T) {
    super(mount, kind, path, 0, kind === 'names');
    this.#action = action;
  }

  override run(): T {
    return this.#action();
  }
}

/** Makes a directory's entries durable, as they were when the sync began. */
export class SyncDirectoryRequest extends DiskRequest<void> {
  #upTo = 0;

  constructor(mount: DiskMount, path: string) {
    super(mount, 'sync', path, 0, true);
  }

  override begin(): void {
    this.#upTo = this.mount.disk.volume.sequence;
  }

  override run(): void {
    this.mount.disk.volume.syncDirectory(this.path, this.#upTo);
  }
}
