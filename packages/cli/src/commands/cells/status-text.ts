import type { CellMove, CellSetStatus } from '@quorate/services/cells';
import { columns } from '../support/columns.ts';
import { pluralize } from '../support/pluralize.ts';

export const subjectOf = ({ tenant, bucket }: Pick<CellMove, 'tenant' | 'bucket'>): string =>
  tenant === undefined ? `bucket ${bucket}` : `tenant ${tenant}`;

export function statusText({ name, epoch, buckets, cells, moves, isInterrupted }: CellSetStatus): string {
  const cellRows = cells.map((cell) => [
    cell.name,
    cell.service ?? cell.addresses!.join(),
    cell.isDraining ? (cell.buckets + cell.pinnedTenants > 0 ? 'draining' : 'drained') : 'active',
    ...[cell.weight, cell.buckets, cell.pinnedTenants].map(String),
  ]);
  const moveRows = moves.map((move) => [String(move.id), subjectOf(move), move.from, move.to, move.step]);
  const parts = [
    `cells ${name}: epoch ${epoch}, ${pluralize(buckets, 'bucket')}\n`,
    columns([['CELL', 'TARGET', 'STATE', 'WEIGHT', 'BUCKETS', 'PINNED TENANTS'], ...cellRows]),
  ];
  if (moves.length > 0) parts.push(columns([['MOVE', 'OF', 'FROM', 'TO', 'STEP'], ...moveRows]));
  if (isInterrupted) parts.push('No mover is running, so tenants may be paused: run quorate cells resume.');
  return parts.join('\n').trimEnd();
}
