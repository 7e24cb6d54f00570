/**
 * Protects the runs of earlier formats from a change of order.
 *
 * The release that wrote format 2 delayed some `await`s. Calls with one name are told apart only by their order, and
 * the journal does not say which part of the function has made each. If concurrent parts make such calls in one turn,
 * they could now get each other's results.
 */
import type { AsyncLocalStorage } from 'node:async_hooks';
import type { WorkflowReplay } from '@quorate/patterns/workflow';
import { invalid } from '../../../runtime/errors/engine-error.ts';

/** Marks a journal in which all such calls were first made with the native order. */
const NATIVE_ORDER = 'quorate/native-order';

export const RECEIVE_ADVICE =
  'the release that started this run served them in their order, unless the first had lost a race. If it has, use wf.race(). To give the signal to the later one, set acceptsNewOrder on the workflow. Then redrive the run';

/** A call, and the one before it in its part of the function. */
interface Made {
  readonly turn: object;
  readonly previous: Made | undefined;
}

/** A continuation inherits the last call that it is certain to follow. */
let lastCall: AsyncLocalStorage<Made> | undefined;

type Kernel = Pick<WorkflowReplay, 'patched' | 'hasPatch' | 'hasCaughtUp'>;

export class CallOrder {
  readonly #kernel: Kernel;
  readonly #isNew: boolean;
  /** The last call of each name in this turn. */
  #turn = new Map<string, Made>();

  /** @param isNew Whether no worker has executed anything of the run. */
  constructor(kernel: Kernel, isNew: boolean) {
    this.#kernel = kernel;
    this.#isNew = isNew;
  }

  beginTurn(): void {
    this.#turn = new Map();
  }

  /** Throws unless the call has the same number as when the journal was written. */
  check(name: string): void {
    if (this.#kernel.hasPatch(NATIVE_ORDER)) return;
    lastCall ??= new (process.getBuiltinModule('node:async_hooks').AsyncLocalStorage)<Made>();
    const inherited = lastCall.getStore();
    const made = { turn: this.#turn, previous: inherited?.turn === this.#turn ? inherited : undefined };
    const namesake = this.#turn.get(name);
    this.#turn.set(name, made);
    lastCall.enterWith(made);
    if (namesake === undefined) return;
    for (let earlier = made.previous; earlier !== undefined; earlier = earlier.previous)
      if (earlier === namesake) return;
    // The earlier release cannot have seen a turn whose outcome this worker has recorded.
    if ((this.#isNew || this.#kernel.hasCaughtUp) && this.#kernel.patched(NATIVE_ORDER)) return;
    throw invalid(
      'concurrent parts of the function make this call, and the release that started the run may have numbered them in another order, which would swap their results. If each part awaits the same things before the call, set acceptsNewOrder on the workflow. Otherwise make the calls in the order of the timeline, without an await between them. Then redrive the run',
    );
  }
}
