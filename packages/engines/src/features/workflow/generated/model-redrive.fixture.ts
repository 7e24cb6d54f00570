/** The model of a redrive: when it is refused, which calls it keeps, and which get new keys. */
import type { ModelCall } from './model-calls.fixture.ts';
import type { ModelRun } from './model-run.fixture.ts';
import { type Choice, Disagreement, type Fate, type ObservedRun, ROOT_ID } from './observation.fixture.ts';

const EITHER: Fate = { keeping: 'may', isNew: undefined };
const KEPT: Fate = { keeping: 'must', isNew: false };
const RETRIED: Fate = { keeping: 'never', isNew: false };
const REPEATED: Fate = { keeping: 'never', isNew: true };

const isAfter = (call: ModelCall, earlier: ModelCall | undefined): boolean =>
  call.turn >= (earlier?.endTurn ?? Infinity);
const errorOf = ({ outcome }: Pick<ModelCall, 'outcome'>): string | undefined =>
  outcome !== undefined && 'error' in outcome ? outcome.error : undefined;

class Ended {
  readonly #model: ModelRun;
  /** The calls that have a result or an error of their own, in the order in which they were made. */
  readonly #recorded: readonly ModelCall[];
  readonly #failed: readonly ModelCall[];
  /** The call whose error is that of the run. */
  readonly #cause: ModelCall | undefined;

  constructor(model: ModelRun) {
    const { run, calls, state, outcome } = model;
    this.#model = model;
    this.#recorded = calls.filter(({ id }) => run.recorded.has(id));
    this.#failed = this.#recorded.filter(({ id }) => 'error' in run.recorded.get(id)!);
    this.#cause = this.#failed.findLast(
      (call) => state === 'failed' && errorOf(call) === errorOf({ outcome: outcome! }),
    );
  }

  /** A redrive is refused if a kept call came after a compensated one, or a call has succeeded after the failure. */
  get mustRefuse(): boolean {
    // After a failover, the times do not show whether a timeout or a call without a value has won a race.
    const isAmbiguous = ({ outcome }: ModelCall): boolean =>
      this.#model.allowances.lostHistory &&
      outcome !== undefined &&
      'value' in outcome &&
      outcome.value === 'undefined';
    const certain = this.#recorded.filter((call) => !isAmbiguous(call));
    if (this.#recorded.some((call) => this.#mustBeSpent(call))) return true;
    return this.#recorded.some((call) =>
      isAfter(call, this.#cause)
        ? 'compensates' in call.node && (call.node.cleanup ? !this.#isCompensated(call) : this.#isOrdinary(call))
        : this.#isOrdinary(call) && this.#followsCompensated(call, certain),
    );
  }

  get mayRefuse(): boolean {
    const isInDoubt = (call: ModelCall): boolean =>
      this.#followsCompensated(call) || this.#mayFollowFailure(call) || this.#mayBeSpent(call);
    return this.#hasCleanup || this.#recorded.some((call) => !this.#isCompensated(call) && isInDoubt(call));
  }

  fateOf(call: ModelCall, choice: Choice): Fate {
    if (this.#isCompensated(call)) return REPEATED;
    // "With 'repeat', the run waits for a new one."
    if (choice === 'repeat' && this.#mayBeSpent(call))
      return { ...RETRIED, spending: this.#mustBeSpent(call) ? 'must' : 'may' };
    if (this.#hasSignal(call)) return RETRIED;
    // "Every failed call whose error is part of the run's error runs again."
    if (call === this.#cause) return this.#mayFollowFailure(call) ? { ...RETRIED, isNew: undefined } : RETRIED;
    // "Calls that were made because of the failure are never taken for calls of the new path."
    if (isAfter(call, this.#cause)) return choice === 'keep' ? EITHER : { keeping: 'never', isNew: undefined };
    if (call.node.cleanup) return EITHER;
    if (!this.#isOrdinary(call)) return { keeping: 'may', isNew: false };
    // "'keep' repeats only the compensated and failed calls, and 'repeat' the listed ones too."
    if (choice !== 'repeat') return KEPT;
    if (this.#followsCompensated(call, this.#recorded)) return REPEATED;
    return this.#hasCleanup || this.#followsCompensated(call) || this.#mayFollowFailure(call) ? EITHER : KEPT;
  }

  get #hasCleanup(): boolean {
    return this.#model.calls.some(({ node }) => node.cleanup);
  }

  /** Whether it has succeeded, and nothing but a decision of the caller could make it run again. */
  #isOrdinary(call: ModelCall): boolean {
    const hasSucceeded = this.#recorded.includes(call) && !this.#failed.includes(call);
    return hasSucceeded && !call.node.cleanup && !this.#isCompensated(call) && !this.#hasSignal(call);
  }

  #isCompensated({ id }: ModelCall): boolean {
    return this.#model.run.compensated.has(id);
  }

  #hasSignal({ id, node }: ModelCall): boolean {
    const outcome = this.#model.run.recorded.get(id);
    return node.kind === 'receive' && outcome !== undefined && 'value' in outcome && outcome.value !== undefined;
  }

  /** "A signal or an event that was received after a compensated call is undecided too." */
  #mayBeSpent(call: ModelCall): boolean {
    const wasMade = (other: ModelCall): boolean => other.turn < (call.endTurn ?? Infinity);
    return this.#hasSignal(call) && this.#model.calls.some((other) => this.#isCompensated(other) && wasMade(other));
  }

  /** A loser may have given its signal back. */
  #mustBeSpent(call: ModelCall): boolean {
    return this.#mayBeSpent(call) && call.endTurn !== undefined && !call.part.isWithinLoser;
  }

  /** The trace need not show when a cancelled call has ended, so only the recorded ones give certainty. */
  #followsCompensated(call: ModelCall, among: readonly ModelCall[] = this.#model.calls): boolean {
    return among.some((other) => this.#isCompensated(other) && isAfter(call, other));
  }

  /** A failure is handled if the function has gone on to a further call, such as the cause. */
  #mayFollowFailure(call: ModelCall): boolean {
    const cause = this.#cause;
    const isHandled = (failed: ModelCall): boolean => cause?.node.cleanup === false && isAfter(cause, failed);
    return this.#failed.some((failed) => isAfter(call, failed) && !isHandled(failed));
  }
}

/** Checks whether the redrive was rightly refused or accepted, and notes for each run what becomes of its calls. */
export function expectRedrive(models: readonly ModelRun[], choice: Choice): void {
  const runs = models.map((model) => ({ model, ended: new Ended(model) }));
  if (choice === undefined && runs.some(({ model, ended }) => model.run.id === ROOT_ID && ended.mustRefuse))
    throw new Disagreement('the redrive has kept calls that may no longer hold');
  if (choice !== undefined && !runs.some(({ ended }) => ended.mayRefuse))
    throw new Disagreement('the redrive was refused without a reason');
  for (const { model, ended } of runs)
    model.run.fates = new Map(model.calls.map((call) => [call.id, ended.fateOf(call, choice)]));
}

/** Checks that a redrive has withheld the signals that it must, and no others. */
export function checkSpent({ spent = [] }: ObservedRun, { fates, recorded }: ObservedRun): void {
  const allowed = new Set<unknown>();
  for (const [id, { spending }] of fates ?? []) {
    if (spending === undefined) continue;
    const { value } = recorded.get(id) as { readonly value: unknown };
    allowed.add(value);
    if (spending === 'must' && !spent.includes(value)) throw new Disagreement(`the redrive has reused ${value}`);
  }
  const lost = spent.find((value) => !allowed.has(value));
  if (lost !== undefined) throw new Disagreement(`the redrive has withheld ${lost}`);
}
