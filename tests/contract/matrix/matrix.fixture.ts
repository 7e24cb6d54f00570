/**
 * The matrix of public methods and the rules of docs/internals/runtime.md. Each cell has a check, refers to another
 * test, or says why the rule does not apply.
 *
 * A new public method needs a row in one of the `*-rows.fixture.ts` files. A new backend calls `describeMatrix`.
 */
import { describe, test } from 'vitest';
import { QUEUES } from '../features.fixture.ts';
import { type ContractBackend, Trial, type TrialOptions } from '../trial.fixture.ts';
import { type Check, type Reference, type Row, type Rows, RULES, type Rule } from './cells.fixture.ts';
import { COORDINATOR_ROWS } from './coordinator-rows.fixture.ts';
import { ENTRY_ROWS } from './entry-rows.fixture.ts';
import { OTHER_ROWS } from './other-rows.fixture.ts';
import { QUEUE_ROWS } from './queue-rows.fixture.ts';
import { WORKFLOW_ROWS } from './workflow-rows.fixture.ts';

export const MATRIX: Rows = { ...COORDINATOR_ROWS, ...QUEUE_ROWS, ...WORKFLOW_ROWS, ...OTHER_ROWS, ...ENTRY_ROWS };

/** The checks and references of a cell. It has none if the rule does not apply. */
export function testsIn(row: Row, rule: Rule): readonly (Check | Reference)[] {
  const cell = rule === 'arguments' ? row.arguments.instead : row[rule];
  return cell === undefined || typeof cell === 'string' ? [] : [cell].flat();
}

/** Rejects if the backend or the method breaks the rule. */
export function verifyCheck(backend: ContractBackend, check: Check, options?: TrialOptions): Promise<void> {
  return backend.run(undefined, async (site) => {
    const trial = new Trial(site, QUEUES, options);
    try {
      await check.run(trial);
    } finally {
      await trial.end();
    }
  });
}

/** Runs the cells that concern storage. */
export function describeMatrix(backend: ContractBackend): void {
  const applies = ({ capability, isSynchronous }: Check): boolean =>
    !backend.lacks?.includes(capability!) && (!isSynchronous || backend.offers.includes('synchronous-transactions'));
  for (const rule of RULES) {
    const cells = Object.entries(MATRIX)
      .map(([id, row]) => ({
        id,
        checks: testsIn(row, rule).filter((each): each is Check => 'run' in each && applies(each)),
      }))
      .filter(({ checks }) => checks.length > 0);
    if (cells.length === 0) continue;
    describe(`the rule for ${rule}, on ${backend.name}`, {
      concurrent: !backend.offers.includes('virtual-time'),
    }, () => {
      for (const { id, checks } of cells)
        test(id, async () => {
          for (const check of checks) await verifyCheck(backend, check);
        });
    });
  }
}
