/**
 * Drives the `Migration` kernel for as long as one mover holds the lock. Each turn steps the kernel with the commands
 * that have finished, makes its state durable, and only then starts the next commands.
 */
import type { EngineEnv } from '@quorate/engines';
import { sleepUnlessAborted } from '@quorate/engines/internal';
import {
  bucketOfUnit,
  type CellCommand,
  type CellConfirmation,
  keyOf,
  Migration,
  type MigrationEffect,
  type MigrationInput,
  type MigrationSnapshot,
  type Unit,
} from '@quorate/patterns/cells';
import type { PlannedMove } from '../control/plans.ts';
import { ActiveMove } from './active-move.ts';
import { executeCommand } from './command.ts';
import type { MoverSettings } from './options.ts';
import type { MoveProgress } from './results.ts';

/** The delay before a failed command is tried again. */
const RESEND_MS = 250;

export interface DriverContext {
  readonly env: EngineEnv;
  readonly settings: MoverSettings;
  /** Asks for a rollback. */
  readonly cancelled: AbortSignal;
  /** Aborts when another mover may have taken over. */
  readonly lost: AbortSignal;
  save(snapshot: MigrationSnapshot): Promise<void>;
  report(progress: MoveProgress): void;
}

/** A command stays here until a turn has handled its result, so that the kernel's resends never start it twice. */
interface Attempt {
  readonly cell: string;
  readonly command: CellCommand;
  readonly controller: AbortController;
  readonly settled: Promise<void>;
  result?: { readonly confirmation: CellConfirmation } | { readonly error: unknown };
}

export class MigrationDriver {
  readonly #context: DriverContext;
  readonly #kernel: Migration;
  readonly #moves = new Map<number, ActiveMove>();
  /** At most one per move and cell. */
  readonly #attempts = new Set<Attempt>();
  #effects: MigrationEffect[] = [];
  /** Progress that is reported once the state that it describes is durable. */
  #reports: MoveProgress[] = [];
  #wake = new AbortController();

  constructor(context: DriverContext, snapshot: MigrationSnapshot) {
    const { env, settings } = context;
    const { pauseMaxMs: fencedMaxMs, deleteAfterMs: redirectMs } = settings;
    // The driver limits the concurrency itself, so that the stored state does not grow with the plan.
    const options = { movesMax: Number.POSITIVE_INFINITY, resendMs: RESEND_MS, fencedMaxMs, redirectMs };
    this.#context = context;
    this.#kernel = new Migration(options, env.clock.monotonic(), snapshot);
    this.#observe();
  }

  /**
   * Finishes the moves in progress and runs `plan`. After the first failure it starts no more moves. Returns those that
   * it did not start.
   */
  async run(plan: readonly PlannedMove[]): Promise<readonly PlannedMove[]> {
    const { env, cancelled, lost } = this.#context;
    const queue = [...plan];
    const leftOver = new Set(this.#abandoned());
    let hasFailed = false;
    try {
      for (;;) {
        lost.throwIfAborted();
        this.#wake = new AbortController();
        const isCancelled = cancelled.aborted;
        this.#collect();
        if (isCancelled) this.#cancel();
        this.#step({ kind: 'tick' });
        hasFailed ||= [...this.#moves.values()].some((move) => move.isFailing && !leftOver.has(move));
        if (!isCancelled && !hasFailed) this.#startFrom(queue);
        await this.#flush();
        if (this.#moves.size === this.#abandoned().length) return queue;
        const waitMs = this.#kernel.deadline! - env.clock.monotonic();
        await sleepUnlessAborted(
          env,
          Math.max(waitMs, 1),
          this.#wake.signal,
          lost,
          isCancelled ? undefined : cancelled,
        );
      }
    } finally {
      for (const { controller } of this.#attempts) controller.abort();
      await Promise.all([...this.#attempts].map(({ settled }) => settled));
      this.#attempts.clear();
    }
  }

  #abandoned(): ActiveMove[] {
    return [...this.#moves.values()].filter(({ isAbandoned }) => isAbandoned);
  }

  #startFrom(queue: PlannedMove[]): void {
    const bucketOf = (unit: Unit): number => bucketOfUnit(unit, this.#kernel.table.bucketCount);
    while (this.#moves.size - this.#abandoned().length < this.#context.settings.concurrency) {
      const busy = new Set(this.#kernel.moves.map(({ unit }) => bucketOf(unit)));
      const next = queue.findIndex(({ unit }) => !busy.has(bucketOf(unit)));
      if (next < 0) return;
      const { unit, to } = queue.splice(next, 1)[0]!;
      this.#step({ kind: 'move', unit, to });
    }
  }

  #cancel(): void {
    for (const [id, move] of this.#moves) {
      if (!move.mayRollBack) continue;
      move.cancel();
      this.#step({ kind: 'roll-back', move: id });
    }
  }

  /** Feeds the results of finished commands to the kernel. */
  #collect(): void {
    for (const attempt of this.#attempts) {
      const { cell, command, controller, result } = attempt;
      if (result === undefined) continue;
      this.#attempts.delete(attempt);
      const move = this.#moves.get(command.move);
      if (move === undefined || move.isAbandoned || controller.signal.aborted) continue;
      if ('confirmation' in result) this.#step({ kind: 'confirmed', cell, confirmation: result.confirmation });
      else this.#failed(move, result.error);
    }
  }

  #failed(move: ActiveMove, error: unknown): void {
    this.#reports.push({ kind: 'error', move: move.description, error });
    if (move.fail(error, this.#context.env.clock.monotonic()))
      this.#step({ kind: 'roll-back', move: move.record.move });
    else if (move.isAbandoned) this.#reports.push({ kind: 'ended', result: move.result('unfinished') });
  }

  #step(input: MigrationInput): void {
    const effects: MigrationEffect[] = [];
    this.#kernel.step(input, this.#context.env.clock.monotonic(), effects);
    this.#effects.push(...effects);
    this.#observe();
    for (const effect of effects) if (effect.kind === 'ended') this.#ended(effect);
  }

  /** Notices the moves that have started or entered another step. */
  #observe(): void {
    const now = this.#context.env.clock.monotonic();
    for (const record of this.#kernel.moves) {
      const known = this.#moves.get(record.move);
      if (known?.record.step === record.step) continue;
      known?.enter(record, now);
      const move = known ?? new ActiveMove(record, this.#kernel.table.bucketCount, now);
      this.#moves.set(record.move, move);
      if (record.kind === 'move') this.#reports.push({ kind: 'step', move: move.description });
    }
  }

  #ended({ move: id, unit, outcome }: MigrationEffect & { kind: 'ended' }): void {
    const move = this.#moves.get(id);
    this.#moves.delete(id);
    if (move === undefined || (outcome !== 'moved' && outcome !== 'rolled-back')) return;
    this.#reports.push({ kind: 'ended', result: move.result(outcome) });
    // A tenant that is back in the cell of its bucket no longer needs an entry in the table.
    const [key, { table }] = [keyOf(unit), this.#kernel];
    if (outcome === 'moved' && key !== undefined && table.homeOfBucketOf(key).cell === move.record.to)
      this.#step({ kind: 'unpin', key });
  }

  async #flush(): Promise<void> {
    const [effects, reports] = [this.#effects, this.#reports];
    [this.#effects, this.#reports] = [[], []];
    if (effects.some(({ kind }) => kind === 'persist')) await this.#context.save(this.#kernel.snapshot);
    for (const progress of reports) this.#context.report(progress);
    // One turn can take a move through two steps. Only the last command for each cell is current.
    const commands = effects.filter((effect) => effect.kind === 'command');
    const latest = new Map(commands.map((effect) => [`${effect.command.move} ${effect.cell}`, effect]));
    for (const { cell, command } of latest.values()) this.#send(cell, command);
  }

  #send(cell: string, command: CellCommand): void {
    const move = this.#moves.get(command.move);
    if (move === undefined || move.isAbandoned) return;
    const running = [...this.#attempts].find((each) => each.cell === cell && each.command.move === command.move);
    if (running !== undefined) {
      // A rollback replaces the command. The kernel sends the new one again when the old one has stopped.
      if (running.command.kind !== command.kind) running.controller.abort();
      return;
    }
    const { env, settings, report } = this.#context;
    const controller = new AbortController();
    const { signal } = controller;
    const progress = (detail: string): void => report({ kind: 'detail', move: move.description, detail });
    const finish = (result: NonNullable<Attempt['result']>): void => {
      attempt.result = result;
      this.#wake.abort();
    };
    const settled = executeCommand({ env, settings, table: this.#kernel.table, cell, command, signal, progress }).then(
      (confirmation) => finish({ confirmation }),
      (error: unknown) => finish({ error }),
    );
    const attempt: Attempt = { cell, command, controller, settled };
    this.#attempts.add(attempt);
  }
}
