/** Commands that add, update and remove the replicated member records. */
import { readMember, writeMember } from '../protocol/codec/admin-requests.ts';
import { Kind } from '../protocol/codec/kinds.ts';
import { coreError } from '../protocol/messages.ts';
import type {
  MemberChangeResponse,
  MemberPutRequest,
  MemberRecord,
  MemberRemoveRequest,
} from '../protocol/requests.ts';
import type { CommandDefinition, ResponseDefinition } from './command.ts';
import type { ReplicatedState } from './replicated-state.ts';

/** The maximum number of replicated member records. */
export const MEMBERS_MAX: number = 1024;

const answer: ResponseDefinition<MemberChangeResponse> = {
  kind: 'member',
  code: Kind.member,
  isSmall: false,
  write(writer, { members }) {
    writer.uint(members.length);
    for (const member of members) writeMember(writer, member);
  },
  read(reader, revision) {
    const members: MemberRecord[] = [];
    for (let left = reader.count(4); left > 0; left--) members.push(readMember(reader));
    return { kind: 'member', revision, members };
  },
};

function answerFrom(state: ReplicatedState): MemberChangeResponse {
  return { kind: 'member', revision: state.space.revision, members: [...state.members.values()] };
}

export const memberPut: CommandDefinition<MemberPutRequest, MemberChangeResponse> = {
  kind: 'member-put',
  code: Kind.memberPut,
  fromClients: false,
  whenCorrupt: 'applied',
  answer,
  write: (writer, request) => writeMember(writer, request.member),
  read: (reader) => ({ kind: 'member-put', member: readMember(reader) }),
  apply(state, { member }) {
    const { members } = state;
    if (!members.has(member.id) && members.size >= MEMBERS_MAX) {
      return coreError('invalid-request', { detail: `there are ${MEMBERS_MAX} members already` });
    }
    members.set(member.id, member);
    return answerFrom(state);
  },
};

export const memberRemove: CommandDefinition<MemberRemoveRequest, MemberChangeResponse> = {
  kind: 'member-remove',
  code: Kind.memberRemove,
  fromClients: false,
  whenCorrupt: 'applied',
  answer,
  write: (writer, request) => writer.uint(request.id),
  read: (reader) => ({ kind: 'member-remove', id: reader.uint() }),
  apply: (state, request) => (state.members.delete(request.id) ? answerFrom(state) : coreError('member-not-found')),
};
