/**
 * Checks strict serializability using the log as the linearization (Herlihy and Wing, "Linearizability", TOPLAS 1990,
 * section 3.3). Every write has a log position and every read a revision, so no search is needed.
 *
 * Each response must match the reference model at that point, and must come after everything acknowledged before the
 * call began. This also detects acknowledged writes that are missing from the log, and rejected writes that were
 * applied.
 */
import { CoreError } from '@quorate/cluster/client';
import type { RangeResponse, WriteResponse } from '@quorate/cluster/core';
import { showAnswer, showRange, showVersions, versionOf } from '../oracle/answers.ts';
import type { ReferenceStore } from '../oracle/reference-store.ts';
import type { Violations } from '../violations.ts';
import { describeOperation, type OperationLog, type Recorded } from '../workload/operation-log.ts';

/**
 * The highest log position and revision acknowledged to any client so far. This is a lower bound for the result of any
 * call that begins later.
 */
export interface Floor {
  readonly position: number;
  readonly revision: number;
}

export interface ReadOptions {
  readonly from: string;
  readonly to: string | undefined;
  /** The revision to read at, or 0 for the latest. */
  readonly revision: number;
  /** True for a serializable read, which may be stale. */
  readonly weak: boolean;
}

export class RevisionCheck {
  readonly #reference: ReferenceStore;
  readonly #operations: OperationLog;
  readonly #violations: Violations;
  #position = 0;
  #revision = 1;

  constructor(reference: ReferenceStore, operations: OperationLog, violations: Violations) {
    this.#reference = reference;
    this.#operations = operations;
    this.#violations = violations;
  }

  /** Returns the current floor. Capture it when a call begins. */
  floor(): Floor {
    return { position: this.#position, revision: this.#revision };
  }

  writeAnswered(recorded: Recorded, response: WriteResponse, floor: Floor): void {
    this.#operations.answered(recorded, showAnswer(response));
    const applied = this.#reference.applied(recorded.mark);
    if (applied?.refusal !== undefined) {
      this.#report('permissions', recorded, `succeeded, but should have been rejected: ${applied.refusal}`);
      return;
    }
    if (applied?.answer === undefined) {
      this.#report('durability', recorded, 'was acknowledged, but is not in the log');
      return;
    }
    if (applied.answer !== recorded.answer) {
      this.#report('revisions', recorded, `should have returned: ${applied.answer}`);
    }
    if (applied.position <= floor.position || applied.revision < floor.revision) {
      const what = `has log position ${applied.position} and revision ${applied.revision}, but position ${floor.position} and revision ${floor.revision} were acknowledged before it was called`;
      this.#report('real-time-order', recorded, what);
    }
    this.#raise(applied.position, applied.revision);
  }

  readAnswered(recorded: Recorded, options: ReadOptions, response: RangeResponse, floor: Floor): void {
    this.#operations.answered(recorded, `revision ${response.revision}: ${showRange(response)}`);
    const { history } = this.#reference;
    if (response.revision > history.revision) {
      this.#report('revisions', recorded, `returned an uncommitted revision: only ${history.revision} is committed`);
      return;
    }
    const at = options.revision === 0 ? response.revision : options.revision;
    const expected = showVersions(history.range(options.from, options.to, at));
    if (expected !== showRange(response)) {
      this.#report('revisions', recorded, `should have returned, at revision ${at}: ${expected}`);
    }
    recorded.values = recorded.touches.map(
      ({ key }) => response.kvs.map(versionOf).find((kv) => kv.key === key)?.value,
    );
    if (options.weak) return;
    if (response.revision < floor.revision) {
      const what = `is stale: revision ${floor.revision} was acknowledged before it was called`;
      this.#report('stale-read', recorded, what);
    }
    this.#raise(0, response.revision);
  }

  failed(recorded: Recorded, error: unknown): void {
    if (!(error instanceof CoreError)) throw error;
    this.#operations.failed(recorded, error);
  }

  /** Checks, at the end of the run, that no write reported as not applied was applied. */
  checkRejectedWrites(): void {
    for (const recorded of this.#operations.all) {
      if (recorded.outcome !== 'refused' || recorded.mark === 0) continue;
      if (this.#reference.applied(recorded.mark)?.answer === undefined) continue;
      this.#report('honest-refusals', recorded, 'was reported as not applied, but was applied');
    }
  }

  /** Raises the floor for an acknowledged command that no other check covers. */
  acknowledged(position: number): void {
    this.#raise(position, 0);
  }

  #raise(position: number, revision: number): void {
    this.#position = Math.max(this.#position, position);
    this.#revision = Math.max(this.#revision, revision);
  }

  #report(check: string, recorded: Recorded, what: string): void {
    this.#violations.report(check, `${describeOperation(recorded)}\n    ${what}`, recorded.call);
  }
}
