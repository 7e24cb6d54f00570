/**
 * Decides whether the observed runs of a program are what the manual promises.
 *
 * The model takes from the observation only what the manual leaves to circumstances: when a worker has started each
 * timer, when each attempt and each child has ended, and which repeat of a step counts. It derives everything else.
 * Where the manual allows several orders, it tries each.
 */
import type { ChildEnd } from './model-calls.fixture.ts';
import { checkEffects } from './model-effects.fixture.ts';
import { ModelRun } from './model-run.fixture.ts';
import { type Allowances, childId, Disagreement, type ObservedRun, ROOT_ID } from './observation.fixture.ts';
import type { Block, Program } from './program.fixture.ts';

const TRIES_MAX = 20_000;

/** Enumerates the sequences of choices, depth first. */
class Choices {
  readonly #made: { picked: number; readonly count: number }[] = [];
  #position = 0;

  choose(count: number): number {
    if (count === 1) return 0;
    this.#made[this.#position] ??= { picked: 0, count };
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
  explain(run: ObservedRun, body: Block): ModelRun {
    const choices = new Choices();
    let best = { matched: -1, message: '' };
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      const model = new ModelRun(run, {
        allowances: this.#allowances,
        choose: (count) => choices.choose(count),
        childEnd: (id, node) => this.#childEnd(id, node.body),
      });
      let bonus = 0;
      try {
        model.execute(body);
        bonus = 1;
        checkEffects(model, this.#runs);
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

  #childEnd(id: string, body: Block): ChildEnd | undefined {
    const run = this.#runs.get(id);
    if (run === undefined) return undefined;
    const { outcome, now } = this.models.get(id) ?? this.explain(run, body);
    return { fromMs: now.fromMs, untilMs: run.finishedMs, outcome: outcome! };
  }
}

/** Returns the models of the runs, or throws a {@link RunDisagreement}. */
export function judge(program: Program, runs: ReadonlyMap<string, ObservedRun>, allowances: Allowances): ModelRun[] {
  const judge = new Judge(runs, allowances);
  const stuck = [...runs.values()].find(({ state }) => state === 'stuck');
  if (stuck !== undefined) throw new RunDisagreement(`${stuck.id} is stuck: ${stuck.outcome}`);
  judge.explain(runs.get(ROOT_ID)!, program.body);
  const models = [...judge.models.values()];
  const called = models.flatMap(({ run, calls }) => calls.map(({ id }) => childId(run.id, id)));
  const orphan = [...runs.keys()].find((id) => id !== ROOT_ID && !called.includes(id));
  if (orphan !== undefined) throw new RunDisagreement(`${orphan} exists, but no run has called it`);
  const keys = [...runs.values()].flatMap(({ log }) => [...log.executions.values()].map(([first]) => first!.key));
  if (new Set(keys).size < keys.length) throw new RunDisagreement('two steps have the same key');
  return models;
}
