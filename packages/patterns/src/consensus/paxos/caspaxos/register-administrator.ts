/**
 * Runs garbage collections and membership changes one at a time, since they must not overlap. It drives
 * `garbage-collection.ts` and `membership-change.ts` over an injected transport and clock.
 */
import type { Instant } from '../../../base/index.ts';
import type { Time } from '../../../resilience/world.ts';
import type { Ballot, NodeId } from '../ballot.ts';
import {
  collectionOf,
  GarbageCollection,
  type GarbageCollectionEffect,
  type GarbageCollectionInput,
} from './garbage-collection.ts';
import {
  MembershipChange,
  type MembershipChangeEffect,
  type MembershipChangeInput,
  type MembershipStep,
} from './membership-change.ts';
import type {
  CollectorRequest,
  CollectorResponse,
  ConfigureRequest,
  ConfigureResponse,
  Tombstone,
} from './messages.ts';

export interface RegisterAdministratorOptions {
  /** Every proposer in the system. Omitting one is unsafe. */
  readonly proposers: readonly NodeId[];
  readonly time: Time;
  /** Sends a message. The transport may lose, duplicate and reorder messages. Pass responses to `receive`. */
  readonly send: (to: NodeId, message: CollectorRequest | ConfigureRequest) => void;
  /** How long to wait for a response before resending a request. Default 500. */
  readonly resendMs?: number;
}

export interface Collected {
  readonly erased: readonly string[];
  /** Registers that are in use again or could not be written to all acceptors. They can be retried later. */
  readonly kept: readonly string[];
}

/** The interface common to `GarbageCollection` and `MembershipChange`. */
interface Kernel<Input, Effect> {
  readonly deadline: Instant | undefined;
  step(input: Input, now: Instant, out: Effect[]): void;
}

type AnyInput = GarbageCollectionInput | MembershipChangeInput;
type AnyEffect = GarbageCollectionEffect | MembershipChangeEffect;

interface Task {
  readonly kernel: Kernel<AnyInput, AnyEffect>;
  /** Executes an effect other than `send`. */
  readonly carryOut: (effect: Exclude<AnyEffect, { readonly kind: 'send' }>) => void;
  readonly stop: (reason: unknown) => void;
  timer: Disposable | undefined;
}

/** Runs garbage collections and membership changes for CASPaxos registers, one at a time. */
export class RegisterAdministrator implements Disposable {
  readonly #options: RegisterAdministratorOptions;
  #task: Task | undefined;

  constructor(options: RegisterAdministratorOptions) {
    this.#options = options;
  }

  get isBusy(): boolean {
    return this.#task !== undefined;
  }

  /**
   * Erases deleted registers from all `acceptors`. Waits indefinitely for every proposer and acceptor.
   *
   * `sweep` must write a register to all acceptors, as `Registers.rewrite(key, 'everywhere')` does. If it rejects, that
   * register is kept. Throws if another operation is in progress.
   */
  collect(
    tombstones: readonly Tombstone[],
    acceptors: readonly NodeId[],
    sweep: (key: string) => Promise<Ballot | undefined>,
  ): Promise<Collected> {
    if (tombstones.length === 0) return Promise.resolve({ erased: [], kept: [] });
    const kernel = new GarbageCollection({ ...this.#options, acceptors }, collectionOf(tombstones));
    return this.#run<GarbageCollectionEffect, Collected>(kernel, (effect, resolve) => {
      if (effect.kind === 'collected') return resolve({ erased: effect.erased, kept: effect.kept });
      const { key } = effect;
      const swept = (ballot: Ballot | undefined): void => this.#step(kernel, { kind: 'swept', key, ballot });
      void sweep(key).then(swept, () => swept(undefined));
    });
  }

  /**
   * Executes the steps from `growthSteps` or `shrinkSteps`. Waits indefinitely for every proposer.
   *
   * `rescan` must call `Registers.rewrite(key, 'quorum')` for every register. If it rejects, so does this call, and the
   * change can be resumed with the remaining steps. Throws if another operation is in progress.
   */
  changeAcceptors(steps: readonly MembershipStep[], rescan: () => Promise<void>): Promise<void> {
    const kernel = new MembershipChange(this.#options, steps);
    return this.#run<MembershipChangeEffect, void>(kernel, (effect, resolve, reject) => {
      if (effect.kind === 'finished') return resolve();
      void rescan().then(() => this.#step(kernel, { kind: 'rescanned' }), reject);
    });
  }

  receive(from: NodeId, message: CollectorResponse | ConfigureResponse): void {
    if (this.#task !== undefined) this.#step(this.#task.kernel, { kind: 'message', from, message } as AnyInput);
  }

  /** Aborts the operation in progress, whose promise rejects. The operation can be started again. */
  [Symbol.dispose](): void {
    this.#task?.stop(new Error('the administrator was closed'));
  }

  #run<Effect extends AnyEffect, Result>(
    kernel: GarbageCollection | MembershipChange,
    carryOut: (
      effect: Exclude<Effect, { readonly kind: 'send' }>,
      resolve: (result: Result) => void,
      reject: (reason: unknown) => void,
    ) => void,
  ): Promise<Result> {
    if (this.#task !== undefined)
      throw new Error('another collection or membership change is in progress; wait for it to finish');
    return new Promise((resolve, reject) => {
      const end =
        <Value>(settle: (value: Value) => void) =>
        (value: Value): void => {
          task.timer?.[Symbol.dispose]();
          if (this.#task === task) this.#task = undefined;
          settle(value);
        };
      const stop = end(reject);
      const task: Task = {
        kernel: kernel as Kernel<AnyInput, AnyEffect>,
        stop,
        timer: undefined,
        carryOut: (effect) => carryOut(effect as never, end(resolve), stop),
      };
      this.#task = task;
      this.#step(kernel, { kind: 'start' });
    });
  }

  #step(kernel: object, input: AnyInput): void {
    const task = this.#task;
    // Ignore late callbacks from a task that has ended.
    if (task === undefined || task.kernel !== kernel) return;
    const out: AnyEffect[] = [];
    const { time, send } = this.#options;
    task.kernel.step(input, time.clock.monotonic(), out);
    for (const effect of out) {
      if (effect.kind === 'send') send(effect.to, effect.message);
      else task.carryOut(effect);
    }
    task.timer?.[Symbol.dispose]();
    const { deadline } = task.kernel;
    if (this.#task !== task || deadline === undefined) return;
    task.timer = time.timers.at(deadline, () => this.#step(kernel, { kind: 'tick' }));
  }
}
