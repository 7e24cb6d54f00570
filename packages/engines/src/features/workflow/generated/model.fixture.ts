/**
 * Decides whether the observed runs of a program are what the manual promises.
 *
 * The model takes from the observation only what the manual leaves to circumstances: when a worker has started each
 * timer, when each attempt and each child has ended, and which repeat of a step counts. It derives everything else.
 * Where the manual allows several orders, it tries each.
 */
import type { ChildEnd, ModelCall } from './model-calls.fixture.ts';
import { checkCall, checkEffects } from './model-effects.fixture.ts';
import { isDoubtful } from './model-function.fixture.ts';
import { checkLimitsHold } from './model-limits.fixture.ts';
import { expectRedrive } from './model-redrive.fixture.ts';
import { ModelRun } from './model-run.fixture.ts';
import {
  type Allowances,
  childOf,
  Disagreement,
  generationId,
  type Life,
  type ObservedRun,
  REQUEST,
  replyTo,
} from './observation.fixture.ts';
import type { Block, Combinator, Program, Try } from './program.fixture.ts';

const TRIES_MAX = 20_000;

/** Enumerates the sequences of choices, depth first. Of those that lead to the same state, it continues only one. */
class Choices {
  readonly #made: { picked: number; readonly count: number }[] = [];
  readonly #states = new Set<string>();
  #position = 0;

  choose(count: number, describeState: () => string): number {
    if (count === 1) return 0;
    if (this.#position === this.#made.length) {
      const state = describeState();
      if (this.#states.has(state)) throw new Disagreement('another order has led to the same state');
      this.#states.add(state);
      this.#made.push({ picked: 0, count });
    }
    return this.#made[this.#position++]!.picked;
  }

  /** Moves to the next sequence. Returns false if there is none. */
  advance(): boolean {
    this.#position = 0;
    for (let last = this.#made.at(-1); last !== undefined; last = this.#made.at(-1)) {
      if (++last.picked < last.count) return true;
      this.#made.pop();
    }
    return false;
  }
}

/** No choice of its parent can excuse the disagreement of a run. */
export class RunDisagreement extends Error {}

class Judge {
  readonly models = new Map<string, ModelRun>();
  readonly #runs: ReadonlyMap<string, ObservedRun>;
  readonly #allowances: Allowances;

  constructor(runs: ReadonlyMap<string, ObservedRun>, allowances: Allowances) {
    this.#runs = runs;
    this.#allowances = allowances;
  }

  /** Returns a model that agrees with the run. Otherwise it reports the one that has got furthest. */
  explain(run: ObservedRun, body: Block, restarts: boolean = false): ModelRun {
    const choices = new Choices();
    let best = { matched: -1, message: '' };
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      const model: ModelRun = new ModelRun(run, {
        allowances: this.#allowances,
        choose: (count, describeState) => choices.choose(count, describeState),
        checkCall: (call) => checkCall(model, call, this.#runs),
        childEnd: (call, node) => this.#childEnd(childOf(this.#runs, run, call), node.body),
      });
      let bonus = 0;
      try {
        model.execute(body);
        bonus = 1;
        checkEffects(model, this.#runs, restarts);
        this.models.set(run.id, model);
        return model;
      } catch (error) {
        if (!(error instanceof Disagreement)) throw error;
        if (model.matched + bonus > best.matched) best = { matched: model.matched + bonus, message: error.message };
      }
      if (!choices.advance()) throw new RunDisagreement(`${run.id}, after ${best.matched} lines: ${best.message}`);
    }
    throw new RunDisagreement(`${run.id}: none of the first ${TRIES_MAX} orders agrees. The best: ${best.message}`);
  }

  #childEnd(run: ObservedRun | undefined, body: Block): ChildEnd | undefined {
    if (run === undefined) return undefined;
    const { outcome, now } = this.models.get(run.id) ?? this.explain(run, body);
    return { fromMs: now.fromMs, untilMs: run.finishedMs, outcome: outcome! };
  }
}

/** Returns the models of the runs, or throws a {@link RunDisagreement}. */
export function judge(program: Program, { runs, replies, redrive }: Life, allowances: Allowances): ModelRun[] {
  const judge = new Judge(runs, allowances);
  const stuck = [...runs.values()].find(({ state }) => state === 'stuck');
  if (stuck !== undefined && (isRefusedRace(program, stuck) || isRefusedResult(program, stuck))) return [];
  if (stuck !== undefined) throw new RunDisagreement(`${stuck.id} is stuck: ${stuck.outcome}`);
  for (const [generation, body] of [program.body, ...program.restarts].entries()) {
    const run = runs.get(generationId(generation));
    if (run !== undefined) judge.explain(run, body, generation < program.restarts.length);
  }
  checkLimitsHold(runs, allowances);
  const models = [...judge.models.values()];
  const called = models.flatMap(({ run, calls }) => calls.map(({ id }) => childOf(runs, run, id)?.id));
  const orphan = [...runs.keys()].find((id) => id.includes('/') && !called.includes(id));
  if (orphan !== undefined) throw new RunDisagreement(`${orphan} exists, but no run has called it`);
  const keys = [...runs.values()].flatMap(({ log }) => [...log.executions.values()].map(([first]) => first!.key));
  if (new Set(keys).size < keys.length) throw new RunDisagreement('two steps have the same key');
  for (const [request, reply] of replies) checkReply(models, request, reply, allowances);
  if (redrive !== undefined) expectRedrive(models, redrive.choice);
  return models;
}

/** "Or else the run becomes stuck with the signal still stored, and the error names wf.race()." */
const isRefusedRace = (program: Program, { outcome, unreceived }: ObservedRun): boolean =>
  outcome?.includes('wf.race()') === true &&
  unreceived.length > 0 &&
  someNode(program, (node) => 'members' in node && isDoubtful(node as Combinator));

/** "Calls that were made because of the failure are never taken for calls of the new path." */
function isRefusedResult(program: Program, { outcome }: ObservedRun): boolean {
  const name = /the fromStep "(\w+)#/.exec(outcome ?? '')?.[1];
  const isNamed = (node: object): boolean => name !== undefined && 'name' in node && node.name === name;
  return someNode(program, (node) => someNode([(node as Try).handler, (node as Try).finalizer], isNamed));
}

const someNode = (node: unknown, test: (node: object) => boolean): boolean =>
  typeof node === 'object' && node !== null && (test(node) || Object.values(node).some((each) => someNode(each, test)));

function checkReply(models: readonly ModelRun[], request: string, reply: string, { lostHistory }: Allowances): void {
  const isReplied = models.some(({ calls }) => calls.some(({ node }) => node.kind === 'reply' && node.to === request));
  const isTaken = ({ node, outcome }: ModelCall): boolean =>
    node.name === REQUEST && outcome !== undefined && 'value' in outcome && outcome.value === request;
  const isDropped = models.some(({ run, calls }) => run.state === 'restarted' && calls.some(isTaken));
  const expected = isReplied ? replyTo(request) : isDropped ? 'request-unanswered' : 'run-finished';
  // The caller may have been told the outcome of a history that was then lost.
  const allowed = lostHistory ? [replyTo(request), 'request-unanswered', 'run-finished'] : [expected];
  if (!allowed.includes(reply)) throw new RunDisagreement(`expected "${expected}" for ${request}, but saw "${reply}"`);
}
