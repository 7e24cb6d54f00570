/**
 * The state of a partition in the cluster, which decides what the planner may do. docs/internals/architecture.md has the diagram.
 */
import { type Owners, sameNames } from './placement.ts';

export type PartitionState =
  /** No owners yet. */
  | { readonly kind: 'unassigned' }
  /** `owners` omits those whose loss was accepted, here and below. */
  | { readonly kind: 'stable'; readonly owners: readonly string[] }
  /** One owner is being added, removed or replaced. */
  | { readonly kind: 'moving'; readonly owners: readonly string[] }
  /**
   * The reachable owners may lack acknowledged writes, so the partition must not be reassigned. It stays so until the
   * `missing` owners have their data back, or an operator accepts the loss.
   */
  | { readonly kind: 'unavailable'; readonly missing: readonly string[] }
  /** The loss of all owners was accepted. The partition starts again, empty. */
  | { readonly kind: 'lost' };

/** What is known about the nodes. */
export interface NodeConditions {
  /** Nodes that are alive or suspected. */
  readonly present: ReadonlySet<string>;
  /** Nodes that may have restarted with less data than they had, and have not caught up. */
  readonly recovering?: ReadonlySet<string> | undefined;
  /** Absent nodes whose data an operator has given up. */
  readonly lost: ReadonlySet<string>;
}

export function partitionStateOf(
  placed: Owners | undefined,
  { present, recovering, lost }: NodeConditions,
): PartitionState {
  if (placed === undefined) return { kind: 'unassigned' };
  const owners = placed.owners.filter((owner) => !lost.has(owner));
  if (owners.length === 0) return { kind: 'lost' };
  const isMoving = !sameNames(placed.owners, placed.next);
  const missing = owners.filter((owner) => !present.has(owner) || recovering?.has(owner) === true);
  const isAnyAbsent = owners.some((owner) => !present.has(owner));
  // Half of the owners together have every write that a majority has acknowledged.
  const lacksQuorum = isAnyAbsent && missing.length > owners.length / 2;
  // The owners may only have the addresses of the nodes with the data. A node that copied from them would then count
  // as up to date.
  const areAllRecovering = missing.length === placed.owners.length && !isMoving;
  if (lacksQuorum || areAllRecovering) return { kind: 'unavailable', missing };
  return { kind: isMoving ? 'moving' : 'stable', owners };
}
