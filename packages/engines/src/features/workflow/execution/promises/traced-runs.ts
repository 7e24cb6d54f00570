/**
 * Protects runs in older storage formats, whose functions may now make their calls in a different order.
 *
 * The release that wrote format 2 delayed some `await`s. Calls with one name are told apart only by their order, and
 * the journal does not say which part of the function has made each. If concurrent parts make calls with one name in
 * one turn, they could now get each other's results.
 */
import type { AsyncLocalStorage } from 'node:async_hooks';
import type { WorkflowReplay } from '@quorate/patterns/workflow';
import { invalid } from '../../../../runtime/errors/engine-error.ts';

/**
 * The name of an internal patch, like those of `wf.patched()`. If a run's journal has this patch, `CallOrder` skips its
 * checks.
 *
 * The release that wrote storage format 2 delayed some `await`s, which could reorder concurrent calls with the same
 * name. The patch records that this run made no such calls under that release, so the checks are unnecessary.
 */
const NATIVE_ORDER = 'quorate/native-order';

export const RECEIVE_ADVICE =
  'the release that started this run served them in their order, unless the first had lost a race. If it has, use wf.race(). To give the signal to the later one, set acceptsNewOrder on the workflow. Then redrive the run';

/**
 * A call that the workflow function has made. `previous` is the call before it in the same turn and the same chain of
 * `await`s.
 */
interface Made {
  readonly turn: object;
  readonly previous: Made | undefined;
}

/**
 * Holds the latest `wf` call in the current async context. Code after an `await` inherits the value. So the call stored
 * here always precedes the code that reads it, however the promise callbacks are ordered.
 */
let lastCall: AsyncLocalStorage<Made> | undefined;

type Kernel = Pick<WorkflowReplay, 'patched' | 'hasPatch' | 'hasCaughtUp'>;

export class CallOrder {
  readonly #kernel: Kernel;
  readonly #isNew: boolean;
  /** The last call of each name in this turn. */
  #turn = new Map<string, Made>();

  /** @param isNew True if no worker has executed any part of the run before. */
  constructor(kernel: Kernel, isNew: boolean) {
    this.#kernel = kernel;
    this.#isNew = isNew;
  }

  beginTurn(): void {
    this.#turn = new Map();
  }

  /**
   * Throws if a call may now get a different occurrence than when the journal was written. That is possible if a
   * concurrent part of the function has made a call with the same name in this turn.
   */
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
    // Two concurrent calls have the same name. That is safe if the release that wrote format 2 cannot have run this
    // turn. This holds if the run is new, or if the function has already replayed its whole journal. In that case, add
    // the patch `NATIVE_ORDER`, so that later replays skip this check.
    if ((this.#isNew || this.#kernel.hasCaughtUp) && this.#kernel.patched(NATIVE_ORDER)) return;
    throw invalid(
      'concurrent parts of the function make this call, and the release that started the run may have numbered them in another order, which would swap their results. If each part awaits the same things before the call, set acceptsNewOrder on the workflow. Otherwise make the calls in the order of the timeline, without an await between them. Then redrive the run',
    );
  }
}
