import { Kind } from '../protocol/codec/kinds.ts';
import { readLeaseId, writeLeaseId } from '../protocol/lease-id.ts';
import { coreError } from '../protocol/messages.ts';
import type { LeaseGrantRequest, LeaseGrantResponse } from '../protocol/requests.ts';
import { checkLeaseGrant } from '../protocol/validation.ts';
import type { CommandDefinition } from './command.ts';

/** Maximum number of leases. It is not an option, because it must be equal on all members. */
export const LEASES_MAX: number = 1_000_000;
/** The shortest TTL granted. It matches etcd's minimum with its default election timeout. */
export const LEASE_TTL_SECONDS_MIN: number = 2;
/** Generated lease ids start here, above the ids that clients are likely to choose. */
const LEASE_ID_ORIGIN = 2 ** 52;

export const leaseGrant: CommandDefinition<LeaseGrantRequest, LeaseGrantResponse> = {
  kind: 'lease-grant',
  code: Kind.leaseGrant,
  fromClients: true,
  whenCorrupt: 'refused',
  answer: {
    kind: 'lease-grant',
    code: Kind.leaseGrant,
    isSmall: true,
    write(writer, { id, ttlSeconds }) {
      writeLeaseId(writer, id);
      writer.uint(ttlSeconds);
    },
    read: (reader, revision) => ({ kind: 'lease-grant', revision, id: readLeaseId(reader), ttlSeconds: reader.uint() }),
  },
  write(writer, { id, ttlSeconds }) {
    writeLeaseId(writer, id);
    writer.int(ttlSeconds);
  },
  read: (reader) => ({ kind: 'lease-grant', id: readLeaseId(reader), ttlSeconds: reader.int() }),
  check: checkLeaseGrant,
  needsSpace: () => true,
  apply(state, request) {
    const { leases, space } = state;
    if (leases.has(request.id)) return coreError('lease-exists');
    if (leases.size >= LEASES_MAX) return coreError('too-many-requests', { detail: `there are ${LEASES_MAX} leases` });
    let { id } = request;
    if (id === 0) {
      id = LEASE_ID_ORIGIN + state.ordinal;
      while (leases.has(id)) id += 1;
    }
    const ttlSeconds = Math.max(request.ttlSeconds, LEASE_TTL_SECONDS_MIN);
    leases.add(id, ttlSeconds);
    return { kind: 'lease-grant', revision: space.revision, id, ttlSeconds };
  },
};
