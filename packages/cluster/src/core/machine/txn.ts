/**
 * Runs transactions in three passes, as etcd 3.4 does. First all comparisons, including nested ones, are evaluated on
 * the initial state. Then the chosen operations are validated. Then they run, and reads see earlier writes.
 */
import { unreachable } from '@quorate/patterns/base';
import { KeyedPut } from '../../protocol/codec/key-requests.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { compareLeaseIds } from '../../protocol/lease-id.ts';
import { coreError } from '../../protocol/messages.ts';
import type {
  Compare,
  RangeRequest,
  TxnOperation,
  TxnOperationResponse,
  TxnRequest,
  TxnResponse,
} from '../../protocol/requests.ts';
import { keyRange } from './key-range.ts';
import type { KeySpace } from './key-space.ts';
import { compareBytes } from './range.ts';
import type { ReplicatedLeases } from './replicated-leases.ts';
import type { StoredVersion } from './stored-version.ts';
import { TxnReadBudget } from './txn-read-budget.ts';
import { applyDeleteRange, applyPut, validatePutInTxn } from './writes.ts';

/** The branch that runs at each nesting level. */
interface Plan {
  readonly succeeded: boolean;
  readonly operations: readonly TxnOperation[];
  /** The plans of the nested transactions, in order. */
  readonly nested: readonly Plan[];
}

/**
 * Checks and runs a transaction that passed `checkTxn`. Does not commit. After an error nothing has been written,
 * unless its outcome is `applied`: see {@link TxnReadBudget}.
 */
export function applyTxn(space: KeySpace, leases: ReplicatedLeases, request: TxnRequest): TxnResponse | CoreError {
  const plan = planOf(space, request);
  const rejection = validatePuts(space, leases, plan) ?? validateRanges(space, plan);
  if (rejection !== undefined) return rejection;
  const before = space.revision;
  const reads = new TxnReadBudget(space);
  const response = run(space, plan, reads);
  const { changed } = space;
  return reads.error(changed ? 'applied' : 'not-applied') ?? { ...response, revision: changed ? before + 1 : before };
}

function planOf(space: KeySpace, request: TxnRequest): Plan {
  const succeeded = request.compare.every((compare) => holds(space, compare));
  const operations = succeeded ? request.success : request.failure;
  const nested: Plan[] = [];
  for (const operation of operations) if (operation.kind === 'txn') nested.push(planOf(space, operation));
  return { succeeded, operations, nested };
}

function holds(space: KeySpace, compare: Compare): boolean {
  let all = true;
  let found = false;
  space.scan(keyRange(compare.key, compare.rangeEnd), space.readRevision, (version) => {
    found = true;
    all = accepts(compare, differs(compare, version));
    return all;
  });
  if (found) return all;
  // A missing key has version, revisions and lease 0, and no value, not even an empty one.
  if (compare.target === 'value') return false;
  return accepts(compare, compare.target === 'lease' ? compareLeaseIds(0, compare.operand) : 0 - compare.operand);
}

function differs(compare: Compare, version: StoredVersion): number {
  switch (compare.target) {
    case 'value': {
      const { operand } = compare;
      return compareBytes(version.slab.bytes, version.start, version.length, operand, 0, operand.length);
    }
    case 'version':
      return version.version - compare.operand;
    case 'create':
      return version.createRevision - compare.operand;
    case 'mod':
      return version.revision - compare.operand;
    case 'lease':
      return compareLeaseIds(version.lease, compare.operand);
    default:
      return unreachable(compare);
  }
}

function accepts(compare: Compare, difference: number): boolean {
  switch (compare.result) {
    case 'equal':
      return difference === 0;
    case 'not-equal':
      return difference !== 0;
    case 'greater':
      return difference > 0;
    case 'less':
      return difference < 0;
    default:
      return unreachable(compare.result);
  }
}

function validatePuts(space: KeySpace, leases: ReplicatedLeases, plan: Plan): CoreError | undefined {
  let nested = 0;
  for (const operation of plan.operations) {
    let rejection: CoreError | undefined;
    if (operation.kind === 'txn') rejection = validatePuts(space, leases, plan.nested[nested++]!);
    else if (operation.kind === 'put') rejection = validatePutInTxn(space, leases, KeyedPut.of(operation));
    if (rejection !== undefined) return rejection;
  }
  return undefined;
}

function validateRanges(space: KeySpace, plan: Plan): CoreError | undefined {
  let nested = 0;
  for (const operation of plan.operations) {
    let rejection: CoreError | undefined;
    if (operation.kind === 'txn') rejection = validateRanges(space, plan.nested[nested++]!);
    else if (operation.kind === 'range') rejection = validateRange(space, operation);
    if (rejection !== undefined) return rejection;
  }
  return undefined;
}

function validateRange(space: KeySpace, request: RangeRequest): CoreError | undefined {
  const revision = request.revision ?? 0;
  if (revision === 0) return undefined;
  if (revision > space.revision) return coreError('future-revision');
  return revision < space.compactRevision ? coreError('compacted') : undefined;
}

function run(space: KeySpace, plan: Plan, reads: TxnReadBudget): TxnResponse {
  let nested = 0;
  const responses: TxnOperationResponse[] = [];
  for (const operation of plan.operations) {
    switch (operation.kind) {
      case 'put':
        responses.push(applyPut(space, KeyedPut.of(operation)));
        break;
      case 'range':
        // The revision was validated above, and writes cannot invalidate it.
        responses.push(reads.read(operation));
        break;
      case 'delete-range':
        responses.push(applyDeleteRange(space, operation));
        break;
      case 'txn':
        responses.push(run(space, plan.nested[nested++]!, reads));
        break;
      default:
        unreachable(operation);
    }
  }
  // As in etcd, nested responses have no revision. `applyTxn` sets the outermost one.
  return { kind: 'txn', revision: 0, succeeded: plan.succeeded, responses };
}
