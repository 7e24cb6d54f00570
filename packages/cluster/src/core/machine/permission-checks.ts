/** Checks a caller's permissions for a command by etcd's rules, including the operations of nested transactions. */
import { bytesFromBinary, unreachable } from '@quorate/patterns/base';
import type { Command } from '../../commands/table.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { DeleteRangeRequest, PutRequest, TxnOperation, TxnRequest } from '../../protocol/requests.ts';
import type { Caller } from '../../protocol/users.ts';
import type { CoreState } from './state.ts';

/** Returns the error, or `undefined` if the caller may run the command. */
export function checkPermissions(state: CoreState, caller: Caller, command: Command): CoreError | undefined {
  const { users } = state;
  if (!users.enabled || caller.name === '') return undefined;
  if (users.isStale(caller)) return coreError('invalid-token');
  return users.isRoot(caller) || mayExecute(state, caller, command) ? undefined : coreError('permission-denied');
}

function mayExecute(state: CoreState, caller: Caller, command: Command): boolean {
  switch (command.kind) {
    case 'put':
      return mayPut(state, caller, command) && mayUseLease(state, caller, command.lease ?? 0);
    case 'delete-range':
      return mayDelete(state, caller, command);
    case 'txn':
      return mayTransact(state, caller, command);
    case 'add':
      // The response reveals the value, so this needs read permission too.
      return mayBoth(state, caller, command.key);
    case 'lease-revoke':
      return mayUseLease(state, caller, command.id);
    case 'lease-grant':
    case 'compact':
    case 'session-open':
      return true;
    case 'session-close':
      return (state.sessions.ownerOf(command.session) ?? caller.name) === caller.name;
    case 'alarm':
    case 'users':
    case 'member-put':
    case 'member-remove':
    case 'lease-epoch':
    case 'common-version':
    case 'advance':
      return false;
    default:
      return unreachable(command);
  }
}

function mayBoth({ users }: CoreState, caller: Caller, key: Uint8Array): boolean {
  return users.may(caller, 'write', key) && users.may(caller, 'read', key);
}

function mayPut(state: CoreState, caller: Caller, { key, prevKv }: PutRequest): boolean {
  return prevKv === true ? mayBoth(state, caller, key) : state.users.may(caller, 'write', key);
}

function mayDelete({ users }: CoreState, caller: Caller, { key, rangeEnd, prevKv }: DeleteRangeRequest): boolean {
  return users.may(caller, 'write', key, rangeEnd) && (prevKv !== true || users.may(caller, 'read', key, rangeEnd));
}

/** Revoking a lease deletes its keys, so using or revoking one requires write permission on all of them. */
function mayUseLease({ users, leases }: CoreState, caller: Caller, id: number): boolean {
  for (const cell of leases.get(id)?.keys ?? []) {
    if (!users.may(caller, 'write', bytesFromBinary(cell.key))) return false;
  }
  return true;
}

/** Checks both branches. Otherwise a permission error would reveal the result of the comparisons. */
function mayTransact(state: CoreState, caller: Caller, { compare, success, failure }: TxnRequest): boolean {
  const mayRun = (operation: TxnOperation): boolean => {
    switch (operation.kind) {
      case 'range':
        return state.users.may(caller, 'read', operation.key, operation.rangeEnd);
      case 'put':
        return mayPut(state, caller, operation) && mayUseLease(state, caller, operation.lease ?? 0);
      case 'delete-range':
        return mayDelete(state, caller, operation);
      default:
        return mayTransact(state, caller, operation);
    }
  };
  return (
    compare.every(({ key, rangeEnd }) => state.users.may(caller, 'read', key, rangeEnd)) &&
    success.every(mayRun) &&
    failure.every(mayRun)
  );
}
