/**
 * Ways in which acknowledged work has vanished. The generated applications of tests/generated-applications must detect
 * each.
 */
import type { Mutation } from '@quorate/scenarios/mutants';

export const accountingMutants: readonly Mutation[] = [
  {
    name: 'a trigger drops a signal for a missing run',
    file: 'engines/src/features/workflow/control/triggers/run-actions.ts',
    find: 'if (options.ifRunning) return;',
    replace: 'return;',
  },
  {
    name: 'a trigger drops a start whose id is used',
    file: 'engines/src/features/workflow/control/triggers/run-actions.ts',
    find: 'if (start.isNew || !comparesContent(action as StartOptions)) return;',
    replace: 'return;',
  },
  {
    name: 'startWith replaces a failed run',
    file: 'engines/src/features/workflow/storage/start-with.ts',
    find: "stateOf(job) === 'failed' ? await waitBehind(store, job, sending) : 'expired'",
    replace: "'expired'",
  },
  {
    name: 'waitFor returns an event that the run has received under another name',
    file: 'engines/src/features/workflow/storage/events/marks.ts',
    find: 'takesEventsOnce(this.#data) ?',
    replace: 'false ?',
  },
  {
    name: 'a missed deadline is no failure',
    file: 'engines/src/features/workflow/storage/format/outcome.ts',
    find: "error.fields?.['reason'] === DEADLINE_MISSED",
    replace: 'false',
  },
  {
    name: 'a run completes without the step that it has not awaited',
    file: 'patterns/src/workflow/replay.ts',
    find: "outcome.kind === 'done' ? this.#unawaited() : defect",
    replace: 'defect',
  },
];
