import { Kind } from '../protocol/codec/kinds.ts';
import { readLeaseId, writeLeaseId } from '../protocol/lease-id.ts';
import { coreError } from '../protocol/messages.ts';
import type { LeaseRevokeRequest, LeaseRevokeResponse } from '../protocol/requests.ts';
import type { CommandDefinition } from './command.ts';

export const leaseRevoke: CommandDefinition<LeaseRevokeRequest, LeaseRevokeResponse> = {
  kind: 'lease-revoke',
  code: Kind.leaseRevoke,
  fromClients: true,
  whenCorrupt: 'refused',
  answer: {
    kind: 'lease-revoke',
    code: Kind.leaseRevoke,
    isSmall: true,
    write() {},
    read: (_reader, revision) => ({ kind: 'lease-revoke', revision }),
  },
  write(writer, { id, leaderTerm }) {
    writeLeaseId(writer, id);
    writer.uint(leaderTerm ?? 0);
  },
  read: (reader) => ({ kind: 'lease-revoke', id: readLeaseId(reader), leaderTerm: reader.uint() }),
  /**
   * Deletes the lease's keys in key order, in one revision.
   *
   * An expiry carries the term of the leader that detected it. It is refused if a later leader has taken over the
   * leases, because that leader may have renewed this one.
   */
  apply(state, request) {
    const { leases } = state;
    const term = request.leaderTerm ?? 0;
    if (term !== 0 && term !== leases.epoch) {
      const detail = `expired in term ${term}, leases are kept by term ${leases.epoch}`;
      return coreError('leader-changed', { detail });
    }
    const lease = leases.get(request.id);
    return lease === undefined ? coreError('lease-not-found') : state.revokeLease(lease);
  },
};
