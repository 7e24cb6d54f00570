import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import type { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import { checkAbove, checkName, clampDuration } from '../../runtime/validation/arguments.ts';
import type { LockOptions } from '../lock/lock.ts';
import type { StepList } from './journal.ts';
import { SagaKeys } from './saga-keys.ts';
import { SagaReporter } from './saga-reporter.ts';
import { checkSteps, type Step } from './steps.ts';

/** Options of `shared.sagas()`. */
export interface SagaOptions<Tx = never, I = unknown, R = unknown> {
  /** The version of the steps. Change it whenever you change them. Default 1. */
  readonly version?: number;
  /**
   * The steps of earlier versions, by version number, for sagas that started with them and have not finished.
   *
   * An instance that lacks a saga's version leaves the saga alone, and warns.
   */
  readonly before?: Readonly<Record<number, readonly Step<Tx, I, R>[]>>;
  /** How long the sagas of a crashed process wait before another can resume them, in milliseconds. Default 10,000. */
  readonly ttlMs?: number;
  /**
   * Minimum time to keep the result of a saga, in milliseconds. After its deletion the id counts as new. On backends
   * without expiry, `recover()` deletes it. Default 30 days.
   */
  readonly keepMs?: number;
  /**
   * A step or compensation that takes longer than this is reported as stalled, in milliseconds. It is not interrupted.
   * Default 10 minutes.
   */
  readonly warnAfterMs?: number;
  /** Whether this process resumes the sagas of crashed instances without a call of `recover()`. Default true. */
  readonly autoRecover?: boolean;
}

const KEEP_MS = 30 * 24 * 3_600_000;

/** A saga was started with steps that this program lacks. Continuing with others would skip or repeat some. */
export class UnknownStepsError extends EngineError {
  /** The same for all sagas that started with those steps. */
  readonly stepList: string;

  constructor(name: string, id: string, { version, steps }: StepList) {
    const message = `saga ${id} of ${name} was started with version ${version} and steps ${steps.join(', ')}, which this program does not define: pass those steps as before: { ${version}: [ … ] } until such sagas have finished, and use a version other than ${version} for the current steps`;
    super('mismatch', message);
    this.stepList = JSON.stringify([version, steps]);
  }
}

/** The validated arguments of `shared.sagas()`, and the state that all its sagas share in this process. */
export class SagaDefinition<Tx, I, R> {
  readonly context: Context<Tx>;
  readonly name: string;
  readonly keys: SagaKeys;
  /** The steps that new sagas start with. */
  readonly current: StepList;
  readonly keepMs: number;
  readonly warnAfterMs: number | undefined;
  readonly lockOptions: LockOptions;
  /** For all requests about single sagas, since thousands may start at once. */
  readonly limiter: ConcurrencyLimiter;
  readonly reporter: SagaReporter;
  /** Returns the definition that `hotReload` has put in the place of this one. */
  replacement: () => SagaDefinition<Tx, I, R> | undefined = () => undefined;
  readonly #versions: Map<number, readonly Step<Tx, I, R>[]>;

  constructor(context: Context<Tx>, name: string, steps: readonly Step<Tx, I, R>[], options: SagaOptions<Tx, I, R>) {
    const { version = 1, before = {}, ttlMs, keepMs = KEEP_MS, warnAfterMs } = options;
    this.context = context;
    this.name = checkSagaName(name);
    checkAbove('version', version, 0);
    if (![undefined, true, false].includes(options.autoRecover))
      throw invalid(`autoRecover must be true or false, not ${shown(options.autoRecover)}`);
    this.keepMs = clampDuration(checkAbove('keepMs', keepMs, 0));
    this.warnAfterMs = warnAfterMs === undefined ? undefined : checkAbove('warnAfterMs', warnAfterMs, 0);
    this.#versions = new Map(Object.entries(before).map(([number, each]) => [Number(number), each]));
    this.#versions.set(version, steps);
    for (const [number, each] of this.#versions) {
      checkAbove('a version number in before', number, 0);
      checkSteps(each);
      this.#versions.set(number, [...each]);
    }
    this.keys = new SagaKeys(name);
    this.current = { version, steps: steps.map((step) => step.name) };
    this.lockOptions = ttlMs === undefined ? {} : { ttlMs };
    this.limiter = context.limiters.background('saga');
    this.reporter = new SagaReporter(context, name, this.warnAfterMs);
  }

  /** The lock of the recovery leader. Only instances with the same steps compete, because others may lack a version. */
  get recoveryLock(): string {
    const sorted = [...this.#versions].sort(([a], [b]) => a - b);
    const versions = sorted.map(([number, steps]) => [number, steps.map((step) => step.name)]);
    return `saga/${this.name}/v${fingerprintOf([versions]).slice(0, 8)}`;
  }

  /** Whether any version has a step with this name. */
  hasStep(name: string): boolean {
    return [...this.#versions.values()].some((steps) => steps.some((step) => step.name === name));
  }

  /** Returns the steps that saga `id` started with, or throws an {@link UnknownStepsError}. */
  stepsOf(id: string, started: StepList): readonly Step<Tx, I, R>[] {
    const steps = (this.replacement() ?? this).#versions.get(started.version);
    const isSame = steps?.length === started.steps.length && steps.every(({ name }, i) => name === started.steps[i]);
    if (!isSame) throw new UnknownStepsError(this.name, id, started);
    return steps;
  }
}

export function checkSagaName(name: string): string {
  if (checkName(name).includes('/')) throw invalid(`name must not contain "/": ${name}`);
  return name;
}

export function checkSagaId(name: string, id: string): void {
  checkName(id, 'id');
  checkName(`${name}/${id}`, 'the saga name and id together');
}
