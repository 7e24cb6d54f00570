import { Kind } from '../protocol/codec/kinds.ts';
import { readTxn, writeTxn } from '../protocol/codec/txn-requests.ts';
import type { TxnOperation, TxnRequest, TxnResponse } from '../protocol/requests.ts';
import { checkTxn } from '../protocol/validation.ts';
import type { CommandDefinition } from './command.ts';

export const txn: CommandDefinition<TxnRequest, TxnResponse> = {
  kind: 'txn',
  code: Kind.txn,
  fromClients: true,
  whenCorrupt: 'refused',
  write: writeTxn,
  read: (reader) => readTxn(reader),
  check: checkTxn,
  needsSpace: puts,
  apply: (state, request) => state.transact(request),
};

/** Whether any branch contains a put. Both branches count, so that the result does not depend on the state. */
function puts(request: TxnRequest): boolean {
  const adds = (operation: TxnOperation): boolean =>
    operation.kind === 'put' || (operation.kind === 'txn' && puts(operation));
  return request.success.some(adds) || request.failure.some(adds);
}
