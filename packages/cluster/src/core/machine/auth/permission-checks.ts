/** Checks a caller's permissions for a command by etcd's rules, including the operations of nested transactions. */
import { unreachable } from '@quorate/patterns/base';
import type { Command } from '../../../commands/table.ts';
import type { CoreError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import type { DeleteRangeRequest, PutRequest, TxnOperation, TxnRequest } from '../../../protocol/requests.ts';
import type { Caller } from '../../../protocol/users.ts';
import type { CoreState } from '../state.ts';
import { Cost, type Sliced } from '../work-meter.ts';

/** Returns the error, or `undefined` if the caller may run the command. */
export function* checkPermissions(state: CoreState, caller: Caller, command: Command): Sliced<CoreError | undefined> {
  const { users } = state;
  if (!users.enabled || caller.name === '') return undefined;
  if (users.isStale(caller)) return coreError('invalid-token');
  if (users.isRoot(caller)) return undefined;
  const isAllowed = mayExecute(state, caller, command) && (yield* mayUseLeases(state, caller, leasesOf(command)));
  return isAllowed ? undefined : coreError('permission-denied');
}

function mayExecute(state: CoreState, caller: Caller, command: Command): boolean {
  switch (command.kind) {
    case 'put':
      return mayPut(state, caller, command);
    case 'delete-range':
      return mayDelete(state, caller, command);
    case 'txn':
      return mayTransact(state, caller, command);
    case 'drain':
      return mayExecute(state, caller, command.request);
    case 'add':
      // The response reveals the value, so this needs read permission too.
      return mayBoth(state, caller, command.key);
    case 'lease-revoke':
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
    case 'skip-revisions':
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
function* mayUseLeases({ users, leases, meter }: CoreState, caller: Caller, ids: ReadonlySet<number>): Sliced<boolean> {
  for (const id of ids) {
    for (const { key } of leases.get(id)?.keys ?? []) {
      if (!users.mayIn(caller, 'write', { low: key, high: undefined, single: true })) return false;
      if (meter.spend(Cost.copy)) yield meter.nextSlice();
    }
  }
  return true;
}

/** Collects the ids of the leases that a command revokes or attaches keys to, in any branch. */
function leasesOf(command: Command | TxnOperation, ids: Set<number> = new Set()): Set<number> {
  if (command.kind === 'put') ids.add(command.lease ?? 0);
  else if (command.kind === 'lease-revoke') ids.add(command.id);
  else if (command.kind === 'drain') leasesOf(command.request, ids);
  else if (command.kind === 'txn') for (const part of [...command.success, ...command.failure]) leasesOf(part, ids);
  return ids;
}

/** Checks both branches. Otherwise a permission error would reveal the result of the comparisons. */
function mayTransact(state: CoreState, caller: Caller, { compare, success, failure }: TxnRequest): boolean {
  const mayRun = (operation: TxnOperation): boolean => {
    switch (operation.kind) {
      case 'range':
        return state.users.may(caller, 'read', operation.key, operation.rangeEnd);
      case 'put':
        return mayPut(state, caller, operation);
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
