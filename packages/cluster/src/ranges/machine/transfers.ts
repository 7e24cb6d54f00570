/**
 * Hands a span over to an adjacent or empty range, like Spanner's Movedir. It is the one mechanism behind splits and
 * merges, so a Raft group is never created from another group's log or state.
 *
 *     source:       begin-export    freeze        freeze                     end-export
 *                   --> copying --> draining --> frozen ..................... --> (copy deleted)
 *     destination:      import, import, ...              import, end-import
 *
 * - While `copying`, the source serves the span as usual, and its leader sends the versions. A version never changes,
 *   so imports may be repeated and reordered.
 * - While `draining`, the source takes no new locks in the span. It freezes once the existing ones are released.
 * - Once `frozen`, the source no longer owns the span. Its leader sends the last versions, and `end-import` makes the
 *   destination the owner. Between the two, requests for the span are retried.
 *
 * A transfer is never rolled back. Transfer ids increase, so a range ignores the commands of one that it has finished.
 */
import type { TransferCommand } from '../protocol/commands.ts';
import { OK, type Reply, retry } from '../protocol/messages.ts';
import { cutSpan, joinSpans } from '../protocol/spans.ts';
import type { RangeState } from './range-state.ts';

const TRANSFERRED: Reply = { kind: 'transferred' };

export function transfer(state: RangeState, command: TransferCommand): Reply {
  if (command.transfer <= state.lastTransfer) return TRANSFERRED;
  switch (command.kind) {
    case 'begin-export':
      state.exporting ??= { transfer: command.transfer, span: command.span, phase: 'copying' };
      return OK;
    case 'freeze':
      return freeze(state);
    case 'end-export':
      return endExport(state);
    case 'import':
      for (const { key, version } of command.versions) state.versions.add(key, version);
      return OK;
    case 'end-import':
      state.span = joinSpans(state.span, command.span);
      state.inherit(command.ledger);
      state.lastTransfer = command.transfer;
      state.observer?.resized();
      return TRANSFERRED;
  }
}

function freeze(state: RangeState): Reply {
  const exporting = state.exporting!;
  if (exporting.phase === 'frozen') return OK;
  if (state.locks.holderOf(exporting.span) !== undefined) {
    state.exporting = { ...exporting, phase: 'draining' };
    return retry('transactions still hold locks in the span');
  }
  state.exporting = { ...exporting, phase: 'frozen' };
  state.span = cutSpan(state.span, exporting.span);
  state.observer?.resized();
  return OK;
}

/** Deletes one page of the exported keys. Returns `ok` while more remain. */
function endExport(state: RangeState): Reply {
  const { transfer: id, span } = state.exporting!;
  if (!state.versions.removePage(span)) return OK;
  state.exporting = undefined;
  state.lastTransfer = id;
  return TRANSFERRED;
}
