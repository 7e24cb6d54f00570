import { CoreError } from '../../../protocol/errors.ts';
import type { RangeRequest, RangeResponse } from '../../../protocol/requests.ts';
import type { CallOptions } from '../../../protocol/statuses.ts';
import { checkRange } from '../../../protocol/validation.ts';
import { Waiter, type WaitingList } from '../../../protocol/waiting-list.ts';
import { type CoreMachine, plainResponse, Reply } from '../../machine/index.ts';
import { DEFAULT_TIMEOUT_MS } from '../leader/leader-calls.ts';
import type { SlicedJobs } from '../sliced-jobs.ts';
import type { ReadJob, ReadQueue } from './read-queue.ts';

/** Checks the caller's permissions at the moment of the read. */
type PermissionCheck = (() => CoreError | undefined) | undefined;

/** A range read that runs after its read barrier. */
class LinearizableRange extends Waiter<RangeResponse> implements ReadJob {
  readonly #request: RangeRequest;
  readonly #machine: CoreMachine;
  readonly #slices: SlicedJobs;
  readonly #rejection: PermissionCheck;

  constructor(request: RangeRequest, machine: CoreMachine, slices: SlicedJobs, rejection: PermissionCheck) {
    super('range');
    this.#rejection = rejection;
    this.#request = request;
    this.#machine = machine;
    this.#slices = slices;
  }

  ready(error: CoreError | undefined): void {
    if (this.settled) return;
    const refused = error ?? this.#rejection?.();
    if (refused !== undefined) this.reject(refused);
    else if (this.#machine.takesLong(this.#request)) {
      const reading = this.#machine.longRange(this.#request, true);
      this.#slices.start(
        reading,
        () => !this.settled,
        (answer) => this.#answer(this.#rejection?.() ?? answer),
      );
    } else this.#answer(plainResponse(this.#machine.range(this.#request)));
  }

  #answer(answer: RangeResponse | CoreError): void {
    if (answer instanceof CoreError) this.reject(answer);
    else this.resolve(answer);
  }
}

/** A call that only waits for a read barrier. */
class Barrier extends Waiter<void> implements ReadJob {
  ready(error: CoreError | undefined): void {
    if (error === undefined) this.resolve();
    else this.reject(error);
  }
}

/** Serves reads from this node's state. */
export class LocalReads {
  /** Range reads received so far. */
  count = 0;
  readonly #calls: WaitingList;
  readonly #queue: ReadQueue;
  readonly #machine: CoreMachine;
  readonly #slices: SlicedJobs;

  constructor(calls: WaitingList, queue: ReadQueue, machine: CoreMachine, slices: SlicedJobs) {
    this.#slices = slices;
    this.#calls = calls;
    this.#queue = queue;
    this.#machine = machine;
  }

  range(
    request: RangeRequest,
    options: (CallOptions & { serializable?: boolean }) | undefined,
    rejection?: PermissionCheck,
  ): Promise<RangeResponse> {
    this.count += 1;
    if (options?.serializable === true) return this.#rangeNow(request, rejection);
    const invalid = checkRange(request);
    if (invalid !== undefined) return Promise.reject(invalid);
    return this.#wait(new LinearizableRange(request, this.#machine, this.#slices, rejection), options);
  }

  /** See `CoreBackend.readReply`. */
  reply(
    request: RangeRequest,
    checkSize: (bytes: number) => CoreError | undefined,
    isAwaited: () => boolean,
    done: (answer: Reply | CoreError) => void,
  ): void {
    const machine = this.#machine;
    this.count += 1;
    if (machine.takesLong(request)) return this.#slices.start(machine.rangeReply(request, checkSize), isAwaited, done);
    const answer = machine.range(request);
    done(answer instanceof CoreError ? answer : Reply.of(answer));
  }

  /** Resolves once everything acknowledged before this call has been applied here. */
  barrier(what: string, options?: CallOptions): Promise<void> {
    return this.#wait(new Barrier(what), options);
  }

  async #rangeNow(request: RangeRequest, rejection: PermissionCheck): Promise<RangeResponse> {
    const machine = this.#machine;
    const refused = checkRange(request) ?? rejection?.();
    if (refused !== undefined) throw refused;
    const answer = machine.takesLong(request)
      ? await new Promise<RangeResponse | CoreError>((resolve) => {
          this.#slices.start(machine.longRange(request, true), () => true, resolve);
        })
      : plainResponse(machine.range(request));
    if (answer instanceof CoreError) throw answer;
    return answer;
  }

  #wait<T>(call: Waiter<T> & ReadJob, options: CallOptions | undefined): Promise<T> {
    const refused = this.#calls.enter(call, options, DEFAULT_TIMEOUT_MS);
    if (refused !== undefined) return Promise.reject(refused);
    const overloaded = this.#queue.add(call);
    if (overloaded !== undefined) call.reject(overloaded);
    return call.promise;
  }
}
