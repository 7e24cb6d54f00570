/**
 * Checks that each key is a linearizable compare-and-set register, using the search of Wing and Gong ("Testing and
 * Verifying Concurrent Objects", JPDC 1993) with Lowe's memoisation.
 *
 * Responses come from the client history, not the log. The log only resolves writes with unknown outcome, without which
 * the search would explode. An inconclusive search is reported as a violation.
 */
import { checkHistory, ILLEGAL, type Model, type Operation, partitionByKey } from '@quorate/sim/check';
import { parseAnswer } from '../oracle/answers.ts';
import type { ReferenceStore } from '../oracle/reference-store.ts';
import type { Violations } from '../violations.ts';
import { describeOperation, type Recorded, type Touch } from '../workload/operation-log.ts';

const STEPS_MAX = 5_000_000;

interface Input extends Touch {
  readonly recorded: Recorded;
}
interface Output {
  readonly value: string | undefined;
  /** The revision of a write, if known. */
  readonly revision: number | undefined;
  /** The revision of the preceding write to the same key. */
  readonly before: number;
  readonly succeeded: boolean;
}
interface State {
  readonly value: string | undefined;
  readonly revision: number;
}

const model: Model<Input, Output, State> = {
  name: 'key',
  initial: { value: undefined, revision: 0 },
  step(state, input, output) {
    if (input.kind === 'read') return output === undefined || output.value === state.value ? state : ILLEGAL;
    if (input.kind === 'compare-and-set') {
      const holds = input.expected === state.value;
      if (output !== undefined && output.succeeded !== holds) return ILLEGAL;
      if (!holds) return state;
    }
    const revision = output?.revision ?? state.revision;
    // Reject an order that skips an earlier write to this key, because that write could never be placed later. Without
    // this pruning, the search would notice only after trying every continuation.
    const skipsWrite = output !== undefined && output.before > state.revision;
    return skipsWrite || revision < state.revision ? ILLEGAL : { value: input.value, revision };
  },
  identity: ({ value, revision }) => `${revision} ${value}`,
  isRead: ({ kind }, output) => kind === 'read' || (kind === 'compare-and-set' && output?.succeeded === false),
  partition: (operations) => partitionByKey(operations, ({ key }) => key),
  describeOperation: ({ recorded }) => describeOperation(recorded),
  describeState: ({ value, revision }) => `${value} at ${revision}`,
};

export function checkLinearizability(
  all: readonly Recorded[],
  reference: ReferenceStore,
  violations: Violations,
): void {
  const history = inOrder(all.flatMap((recorded) => operationsOf(recorded, reference)));
  const result = checkHistory(history, model, { stepsMax: STEPS_MAX });
  if (result.verdict === 'linearizable') return;
  if (result.verdict === 'unknown') {
    violations.report(
      'linearizability',
      `inconclusive after ${result.steps} steps: this is a failure of the checker, not of the cluster`,
    );
    return;
  }
  const part = result.parts.find(({ verdict }) => verdict === 'illegal');
  const refused = part?.refused === undefined ? undefined : history[part.refused]?.input.recorded.call;
  violations.report('linearizability', `no order of the operations on ${part?.name} explains their responses`, refused);
}

/** Fills in `Output.before`, which requires the whole history. */
function inOrder(operations: readonly Operation<Input, Output>[]): Operation<Input, Output>[] {
  const revisions = new Map<string, number[]>();
  for (const { input, output } of operations) {
    if (input.kind === 'read' || output?.revision === undefined || !output.succeeded) continue;
    if (Number.isNaN(output.revision)) continue;
    revisions.getOrInsertComputed(input.key, () => []).push(output.revision);
  }
  const before = new Map<string, number>();
  for (const [key, ofKey] of revisions) {
    const ascending = [...new Set(ofKey)].sort((a, b) => a - b);
    for (let i = 1; i < ascending.length; i++) before.set(`${ascending[i]} ${key}`, ascending[i - 1]!);
  }
  return operations.map((operation) => {
    const { input, output } = operation;
    if (output === undefined) return operation;
    return { ...operation, output: { ...output, before: before.get(`${output.revision} ${input.key}`) ?? 0 } };
  });
}

function operationsOf(recorded: Recorded, reference: ReferenceStore): Operation<Input, Output>[] {
  const { touches, mark, outcome, client, call } = recorded;
  const applied = mark === 0 ? undefined : reference.applied(mark);
  const isAnswered = outcome === 'answered';
  if (!isAnswered && (mark === 0 || applied?.answer === undefined)) return [];
  const answer = isAnswered ? recorded.answer : applied?.answer;
  const { revision, succeeded } = parseAnswer(answer ?? '');
  return touches.map((touch, i) => ({
    client,
    input: { ...touch, recorded },
    output: {
      value: recorded.values[i],
      revision: touch.kind === 'read' ? undefined : revision,
      before: 0,
      succeeded,
    },
    call,
    return: isAnswered ? recorded.return : Number.POSITIVE_INFINITY,
  }));
}
