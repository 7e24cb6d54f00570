import { Kind } from '../protocol/codec/kinds.ts';
import { unknownKind } from '../protocol/codec/malformed.ts';
import type { DrainRequest, LeaseGrantResponse, TxnResponse } from '../protocol/requests.ts';
import type { CommandDefinition } from './command.ts';
import { leaseGrant } from './lease-grant.ts';
import { txn } from './txn.ts';

export const DRAIN_SINCE = 8;

/**
 * A transaction or a lease grant that the `no-space` alarm does not refuse. A backlog shrinks only through writes, such
 * as claims and completions. Members differ in their quotas, so the one that receives this command bounds the excess.
 */
export const drain: CommandDefinition<DrainRequest, TxnResponse | LeaseGrantResponse> = {
  kind: 'drain',
  code: Kind.drain,
  since: DRAIN_SINCE,
  fromClients: true,
  whenCorrupt: 'refused',
  write(writer, { request }) {
    writer.u8(request.kind === 'txn' ? Kind.txn : Kind.leaseGrant);
    if (request.kind === 'txn') txn.write(writer, request);
    else leaseGrant.write(writer, request);
  },
  read(reader) {
    const code = reader.u8();
    if (code !== Kind.txn && code !== Kind.leaseGrant) return unknownKind(reader, code, 'command');
    return { kind: 'drain', request: (code === Kind.txn ? txn : leaseGrant).read(reader) };
  },
  check: ({ request }) => (request.kind === 'txn' ? txn.check?.(request) : leaseGrant.check?.(request)),
  apply: (state, { request }) =>
    request.kind === 'txn' ? txn.apply(state, request) : leaseGrant.apply(state, request),
};
