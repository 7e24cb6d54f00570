import type { Core, MemberStatus } from '@quorate/cluster/core';
import { CoreError, learnerNameAt } from '@quorate/cluster/core';
import type { Method, UnaryMethod } from '../grpc/method.ts';
import { GrpcCode, GrpcError } from '../grpc/status.ts';
import * as pb from '../messages/cluster.ts';
import { peerUrlOf } from '../peer-url.ts';
import { callOptions, changeOptions, type Headers } from './call-support.ts';

/** etcd's Cluster service. `hasSecurePeers` says whether connections between nodes use TLS. */
export function clusterService(core: Core, headers: Headers, hasSecurePeers = false): [path: string, method: Method][] {
  const toMember = (member: MemberStatus): pb.Member => {
    const { id, isLearner, clientUrls } = member;
    const name = hasNoName(member) ? '' : member.name;
    return { id, name, peerUrls: [peerUrlOf(member, hasSecurePeers)], clientUrls, isLearner };
  };
  // As in etcd, the responses of this service have no revision.
  const answer = (members: readonly MemberStatus[]): pb.MembersResponse => ({
    header: headers.at(0),
    members: members.map(toMember),
  });
  /** Returns the member list including `changed`, because this node may not have applied the change yet. */
  const answerWith = (changed: MemberStatus): pb.MembersResponse =>
    answer([...membersWithout(core, changed.id), changed].sort((a, b) => a.id - b.id));
  const add: UnaryMethod<pb.MemberAddRequest, pb.MemberAddResponse> = {
    kind: 'unary',
    request: pb.MemberAddRequest,
    response: pb.MemberAddResponse,
    async handle({ peerUrls, isLearner }, context) {
      const peerAddress = peerAddressOf(peerUrls);
      const record = { name: isLearner ? learnerNameAt(peerAddress) : '', peerAddress, clientUrls: [] };
      const member = await core.addMember(record, { ...changeOptions(context), learner: isLearner });
      return { ...answerWith(member), member: toMember(member) };
    },
  };
  const remove: UnaryMethod<pb.MemberIdRequest, pb.MembersResponse> = {
    kind: 'unary',
    request: pb.MemberRemoveRequest,
    response: pb.MemberRemoveResponse,
    async handle({ id }, context) {
      await core.removeMember(memberOf(core, id).id, changeOptions(context));
      return answer(membersWithout(core, id));
    },
  };
  const update: UnaryMethod<pb.MemberUpdateRequest, pb.MembersResponse> = {
    kind: 'unary',
    request: pb.MemberUpdateRequest,
    response: pb.MemberUpdateResponse,
    async handle({ id, peerUrls }, context) {
      const { clientUrls, isLearner, ...before } = memberOf(core, id);
      const peerAddress = peerAddressOf(peerUrls);
      const name = hasNoName(before) ? learnerNameAt(peerAddress) : before.name;
      await core.updateMember({ id, name, clientUrls, peerAddress }, changeOptions(context));
      return answerWith({ id, name, clientUrls, peerAddress, isLearner });
    },
  };
  const list: UnaryMethod<pb.MemberListRequest, pb.MembersResponse> = {
    kind: 'unary',
    request: pb.MemberListRequest,
    response: pb.MemberListResponse,
    async handle({ linearizable }, context) {
      if (linearizable) await core.barrier?.('list the members', callOptions(context));
      return answer(core.members);
    },
  };
  const promote: UnaryMethod<pb.MemberIdRequest, pb.MembersResponse> = {
    kind: 'unary',
    request: pb.MemberPromoteRequest,
    response: pb.MemberPromoteResponse,
    async handle({ id }, context) {
      const member = memberOf(core, id);
      await core.promoteMember(id, changeOptions(context));
      return answerWith({ ...member, isLearner: false });
    },
  };
  return [
    ['/etcdserverpb.Cluster/MemberAdd', add],
    ['/etcdserverpb.Cluster/MemberRemove', remove],
    ['/etcdserverpb.Cluster/MemberUpdate', update],
    ['/etcdserverpb.Cluster/MemberList', list],
    ['/etcdserverpb.Cluster/MemberPromote', promote],
  ];
}

/** Whether this is a learner whose node has not started yet, and which still has its placeholder name. */
function hasNoName({ name, peerAddress }: Pick<MemberStatus, 'name' | 'peerAddress'>): boolean {
  return name === learnerNameAt(peerAddress);
}

function membersWithout(core: Core, id: number): MemberStatus[] {
  return core.members.filter((member) => member.id !== id);
}

/**
 * Looks up a member in order to change it. Permission is checked first, so the error does not reveal whether it exists.
 */
function memberOf(core: Core, id: number): MemberStatus {
  const objection = core.users?.objectionToAdministration?.();
  if (objection !== undefined) throw objection;
  const member = core.members.find((candidate) => candidate.id === id);
  if (member === undefined) throw new CoreError('member-not-found', `member ${id.toString(16)} is not in this cluster`);
  return member;
}

/** Converts `http://host:port` to `host:port`. A member has exactly one URL, without a path. */
function peerAddressOf(urls: readonly string[]): string {
  const [text] = urls;
  if (urls.length === 1 && text !== undefined && URL.canParse(text)) {
    const url = new URL(text);
    const plain = url.pathname === '/' && url.search === '' && url.username === '';
    if ((url.protocol === 'http:' || url.protocol === 'https:') && plain && url.port !== '') return url.host;
  }
  throw new GrpcError(GrpcCode.invalidArgument, 'etcdserver: given member URLs are invalid');
}
