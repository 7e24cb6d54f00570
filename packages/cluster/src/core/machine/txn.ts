/**
 * Runs transactions in three passes, as etcd 3.4 does. First all comparisons, including nested ones, are evaluated on
 * the initial state. Then the chosen operations are validated. Then they run, and reads see earlier writes.
 */
import { binaryFromBytes, unreachable } from '@quorate/patterns/base';
import { KeyedPut } from '../../protocol/codec/key-requests.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { compareLeaseIds } from '../../protocol/lease-id.ts';
import { coreError } from '../../protocol/messages.ts';
import type {
  Compare,
  PutRequest,
  RangeRequest,
  TxnOperation,
  TxnOperationResponse,
  TxnRequest,
  TxnResponse,
} from '../../protocol/requests.ts';
import { TXN_OPERATIONS_MAX } from '../../protocol/validation.ts';
import { ALL_KEYS, keyRange } from './keys/key-range.ts';
import type { KeySpace } from './keys/key-space.ts';
import type { StoredVersion } from './keys/stored-version.ts';
import type { ReplicatedLeases } from './leases/replicated-leases.ts';
import { compareBytes } from './range.ts';
import { TXN_EXTRA_KEYS_MAX, TxnReadBudget } from './txn-read-budget.ts';
import { Cost, type Sliced, unitsOfBytes, type WorkMeter } from './work-meter.ts';
import { applyDelete, applyDeleteRange, applyPut, validatePutInTxn } from './writes.ts';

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
export function* applyTxn(
  space: KeySpace,
  leases: ReplicatedLeases,
  request: TxnRequest,
  meter: WorkMeter,
): Sliced<TxnResponse | CoreError> {
  const plan = yield* planOf(space, request, meter);
  const rejection = validatePuts(space, leases, plan) ?? validateRanges(space, plan);
  if (rejection !== undefined) return rejection;
  const before = space.revision;
  const reads = new TxnReadBudget(space);
  const response = yield* run(space, plan, reads, meter);
  const { changed } = space;
  return reads.error(changed ? 'applied' : 'not-applied') ?? { ...response, revision: changed ? before + 1 : before };
}

/**
 * Refuses a transaction whose comparisons could examine more keys than any transaction without nesting. Call it before
 * the transaction enters the log: comparisons decide the writes, so they cannot be cut short when it is applied, and
 * all later writes would wait.
 */
export function checkComparisons(space: KeySpace, request: TxnRequest): CoreError | undefined {
  const keysMax = TXN_OPERATIONS_MAX * (TXN_EXTRA_KEYS_MAX + space.countNow(ALL_KEYS));
  if (comparedKeys(space, request) <= keysMax) return undefined;
  const detail = `the transaction's comparisons examine more than ${keysMax} keys. Compare fewer or smaller ranges`;
  return coreError('request-too-large', { detail });
}

function comparedKeys(space: KeySpace, { compare, success, failure }: TxnRequest): number {
  let keys = 0;
  for (const { key, rangeEnd } of compare) if (isRange(rangeEnd)) keys += space.countNow(keyRange(key, rangeEnd));
  const nested = (operations: readonly TxnOperation[]): number =>
    operations.reduce((sum, operation) => sum + (operation.kind === 'txn' ? comparedKeys(space, operation) : 0), 0);
  return keys + Math.max(nested(success), nested(failure));
}

function isRange(rangeEnd: Uint8Array | undefined): boolean {
  return rangeEnd !== undefined && rangeEnd.length > 0;
}

function* planOf(space: KeySpace, request: TxnRequest, meter: WorkMeter): Sliced<Plan> {
  let succeeded = true;
  for (const compare of request.compare) {
    succeeded = isRange(compare.rangeEnd)
      ? yield* holdsForRange(space, compare, meter)
      : holds(compare, space.at(binaryFromBytes(compare.key)));
    if (meter.spend(Cost.command)) yield meter.nextSlice();
    if (!succeeded) break;
  }
  const operations = succeeded ? request.success : request.failure;
  const nested: Plan[] = [];
  for (const operation of operations) if (operation.kind === 'txn') nested.push(yield* planOf(space, operation, meter));
  return { succeeded, operations, nested };
}

function* holdsForRange(space: KeySpace, compare: Compare, meter: WorkMeter): Sliced<boolean> {
  const units = compare.target === 'value' ? unitsOfBytes(compare.operand.length) : 0;
  let all: boolean | undefined;
  yield* space.scan(keyRange(compare.key, compare.rangeEnd), space.readRevision, meter, (version) => {
    meter.spend(units);
    all = holds(compare, version);
    return all;
  });
  return all ?? holds(compare, undefined);
}

function holds(compare: Compare, version: StoredVersion | undefined): boolean {
  if (version !== undefined) return accepts(compare, differs(compare, version));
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
    else if (operation.kind === 'put' && dependsOnState(operation))
      rejection = validatePutInTxn(space, leases, KeyedPut.of(operation));
    if (rejection !== undefined) return rejection;
  }
  return undefined;
}

/** Any other put is valid in every state, and converting its key only to learn that would be a waste. */
function dependsOnState({ lease = 0, ignoreValue, ignoreLease }: PutRequest): boolean {
  return lease !== 0 || ignoreValue === true || ignoreLease === true;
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
  return revision < space.firstKeptFrom(revision) ? coreError('compacted') : undefined;
}

function* run(space: KeySpace, plan: Plan, reads: TxnReadBudget, meter: WorkMeter): Sliced<TxnResponse> {
  let nested = 0;
  const responses: TxnOperationResponse[] = [];
  for (const operation of plan.operations) {
    switch (operation.kind) {
      case 'put':
        responses.push(applyPut(space, KeyedPut.of(operation), meter));
        break;
      case 'range':
        // The revision was validated above, and writes cannot invalidate it.
        responses.push(yield* reads.read(operation, meter));
        break;
      case 'delete-range':
        responses.push(
          isRange(operation.rangeEnd)
            ? yield* applyDeleteRange(space, operation, meter)
            : applyDelete(space, operation),
        );
        break;
      case 'txn':
        responses.push(yield* run(space, plan.nested[nested++]!, reads, meter));
        break;
      default:
        unreachable(operation);
    }
    if (meter.spend(Cost.write)) yield meter.nextSlice();
  }
  // As in etcd, nested responses have no revision. `applyTxn` sets the outermost one.
  return { kind: 'txn', revision: 0, succeeded: plan.succeeded, responses };
}
