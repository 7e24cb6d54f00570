/**
 * Shows the progress of moves, and turns Ctrl-C into a rollback. Results go to standard output, the rest to standard
 * error.
 */

import { reasonOf } from '@quorate/patterns/base';
import type { CellMove, CellMoveResult, MoveOptions, MoveProgress } from '@quorate/services/cells';
import { withoutControls, writeError } from '../support/output.ts';
import { onStopSignal } from '../support/stop-signals.ts';
import { Progress } from '../support/terminal.ts';
import { print } from '../support/with-client.ts';
import { subjectOf } from './status-text.ts';

const INTERRUPTED = 130;

const routeOf = (move: Omit<CellMove, 'step'>): string => `${subjectOf(move)}: ${move.from} -> ${move.to}`;

class MoveReporter {
  readonly #isJson: boolean;
  readonly #line = new Progress();
  #lastNote = '';
  #plan: { readonly moves: number; ended: number } | undefined;

  constructor(isJson: boolean) {
    this.#isJson = isJson;
  }

  report(progress: MoveProgress): void {
    switch (progress.kind) {
      case 'waiting':
        return this.note(
          progress.error === undefined ? 'waiting for another mover' : `reconnecting: ${reasonOf(progress.error)}`,
        );
      case 'planned':
        this.#plan = { moves: progress.moves, ended: 0 };
        return;
      case 'step':
        // A drain has hundreds of moves, so it prints only their results.
        if (!this.#isBulk) return this.note(`${routeOf(progress.move)}: ${progress.move.step}`);
        return this.#line.show(() => withoutControls(`${routeOf(progress.move)}: ${progress.move.step}`));
      case 'detail':
        return this.#line.show(() => withoutControls(`${routeOf(progress.move)}: ${progress.detail}`));
      case 'error':
        return this.note(`${routeOf(progress.move)}: ${progress.move.step} failed: ${reasonOf(progress.error)}`);
      case 'ended':
        return this.#ended(progress.result);
    }
  }

  /** A step that keeps failing prints its error once. */
  note(text: string): void {
    this.clear();
    if (text !== this.#lastNote) writeError(`${withoutControls(text)}\n`);
    this.#lastNote = text;
  }

  clear(): void {
    this.#line[Symbol.dispose]();
  }

  get #isBulk(): boolean {
    return (this.#plan?.moves ?? 0) > 1;
  }

  #ended(result: CellMoveResult): void {
    const { outcome, reason, error, pausedMs } = result;
    this.clear();
    if (this.#isJson) return print(JSON.stringify({ ...result, error: error === undefined ? error : reasonOf(error) }));
    const count = this.#isBulk ? `[${++this.#plan!.ended}/${this.#plan!.moves}] ` : '';
    const why = reason === undefined ? '' : ` (${reason})`;
    print(withoutControls(`${count}${routeOf(result)}: ${outcome}${why}, paused for ${pausedMs} ms`));
  }
}

/** Runs `call`, and prints `success` if it resolves. */
export async function reportingMoves(
  { json }: { readonly json: boolean },
  success: string,
  call: (options: MoveOptions) => Promise<unknown>,
): Promise<void> {
  const reporter = new MoveReporter(json);
  const cancel = new AbortController();
  onStopSignal(['SIGINT', 'SIGTERM'], () => {
    if (cancel.signal.aborted) {
      reporter.note('quorate: interrupted: tenants may stay paused until you run quorate cells resume');
      process.exit(INTERRUPTED);
    }
    reporter.note('stopping: rolling back the moves that have not committed, and finishing the others');
    cancel.abort();
  });
  try {
    await call({ signal: cancel.signal, onProgress: (progress) => reporter.report(progress) });
    if (!json) print(withoutControls(success));
  } catch (error) {
    if ((error as { reason?: string }).reason !== 'cancelled') throw error;
    reporter.note(`quorate: ${reasonOf(error)}`);
    process.exitCode = INTERRUPTED;
  } finally {
    reporter.clear();
  }
}
