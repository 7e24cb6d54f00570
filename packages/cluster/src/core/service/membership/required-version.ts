/** The common version that a write needs. It matters only until the leader has raised the version of a new log. */
import { decodeCommand } from '../../../commands/encoding.ts';
import { type Command, commandOfKind } from '../../../commands/table.ts';
import { isLong, LONG_LEASES_SINCE } from '../../../protocol/lease-id.ts';
import type { TxnRequest } from '../../../protocol/requests.ts';

export function requiredVersion(command: Command): number {
  return Math.max(commandOfKind(command.kind).since ?? 1, namesLongLease(command) ? LONG_LEASES_SINCE : 1);
}

/** Like `requiredVersion`. A malformed command needs none, because the state machine refuses it. */
export function requiredVersionOfEncoded(encoded: Uint8Array): number {
  try {
    return requiredVersion(decodeCommand(encoded).command);
  } catch {
    return 1;
  }
}

function namesLongLease(command: Command): boolean {
  switch (command.kind) {
    case 'put':
      return isLong(command.lease ?? 0);
    case 'lease-grant':
    case 'lease-revoke':
      return isLong(command.id);
    case 'txn':
      return (
        command.compare.some((compare) => compare.target === 'lease' && isLong(compare.operand)) ||
        hasAny(command.success) ||
        hasAny(command.failure)
      );
    default:
      return false;
  }
}

function hasAny(operations: TxnRequest['success']): boolean {
  return operations.some((operation) => operation.kind !== 'range' && namesLongLease(operation));
}
