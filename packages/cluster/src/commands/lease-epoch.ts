import { Kind } from '../protocol/codec/kinds.ts';
import type { CommandDefinition } from './command.ts';

/**
 * Makes the leader of `term` responsible for lease expiry. Expiry decisions of earlier leaders are ignored from then
 * on.
 */
export interface LeaseEpochCommand {
  readonly kind: 'lease-epoch';
  readonly term: number;
}
export interface LeaseEpochResponse {
  readonly kind: 'lease-epoch';
  readonly revision: number;
  /** The term whose leader is now responsible for lease expiry. */
  readonly term: number;
}

export const leaseEpoch: CommandDefinition<LeaseEpochCommand, LeaseEpochResponse> = {
  kind: 'lease-epoch',
  code: Kind.leaseEpoch,
  fromClients: false,
  whenCorrupt: 'applied',
  answer: {
    kind: 'lease-epoch',
    code: Kind.epoch,
    isSmall: true,
    write: (writer, answer) => writer.uint(answer.term),
    read: (reader, revision) => ({ kind: 'lease-epoch', revision, term: reader.uint() }),
  },
  write: (writer, command) => writer.uint(command.term),
  read: (reader) => ({ kind: 'lease-epoch', term: reader.uint() }),
  /** The epoch never decreases. */
  apply({ leases, space }, command) {
    leases.epoch = Math.max(leases.epoch, command.term);
    return { kind: 'lease-epoch', revision: space.revision, term: leases.epoch };
  },
};
