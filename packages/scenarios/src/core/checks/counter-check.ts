/**
 * Checks exactly-once execution from the client's side. The final values of a counter and a sum must include every
 * acknowledged update, and nothing beyond the updates that may have been applied.
 */
import type { KeyValue } from '@quorate/cluster/core';
import { textOf } from '../oracle/answers.ts';
import type { Violations } from '../violations.ts';
import type { OperationLog } from '../workload/operation-log.ts';

export class CounterCheck {
  readonly #operations: OperationLog;
  readonly #violations: Violations;

  constructor(operations: OperationLog, violations: Violations) {
    this.#operations = operations;
    this.#violations = violations;
  }

  /** Checks the final sum. Each `add` operation added its own mark, the unique number of that write. */
  checkSum(sum: KeyValue | undefined): void {
    let [least, most] = [0, 0];
    for (const { kind, outcome, mark } of this.#operations.all) {
      if (kind !== 'add' || outcome === 'refused') continue;
      most += mark;
      if (outcome === 'answered') least += mark;
    }
    const found = sum === undefined ? 0 : Number(textOf(sum.value));
    if (found >= least && found <= most) return;
    const what = `the sum is ${found}, but must be between ${least} (acknowledged) and ${most} (attempted)`;
    this.#violations.report('exactly-once', what);
  }

  checkCounter(counter: KeyValue | undefined): void {
    const row = this.#operations.counts.get('increment');
    if (row === undefined) return;
    const found = counter?.version ?? 0;
    const most = row.answered + row.unknown;
    if (found >= row.answered && found <= most) return;
    const what = `the counter is ${found} after ${row.answered} acknowledged increments and ${row.unknown} with unknown outcome`;
    this.#violations.report('exactly-once', what);
  }
}
