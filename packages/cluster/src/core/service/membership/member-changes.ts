import { sleep } from '@quorate/env/async';
import { NodeId } from '@quorate/patterns/consensus/raft';
import type { WriteRequest } from '../../../protocol/requests.ts';
import type { CoreServiceParts } from '../core-service-parts.ts';
import type { LeaderCalls } from '../leader/leader-calls.ts';
import type { LeaderRpc } from '../leader/leader-rpc.ts';
import type { LeaderView } from '../leader/leader-view.ts';
import type { LocalReads } from '../reads/local-reads.ts';
import type { KnownMembers } from './known-members.ts';
import { MemberCalls } from './member-calls.ts';
import { Membership } from './membership.ts';

/** Interval for checking whether a member has responded to a new leader. */
const MEMBERS_PAUSE_MS = 10;
/** How long the response to a membership change waits for this node to apply it. */
const CATCH_UP_MS = 1000;

interface MemberChangeParts {
  readonly line: LeaderRpc;
  readonly calls: LeaderCalls;
  readonly view: LeaderView;
  readonly known: KnownMembers;
  readonly reads: LocalReads;
  readonly write: (request: WriteRequest) => Promise<unknown>;
}

export function memberChanges(service: CoreServiceParts, parts: MemberChangeParts): MemberCalls {
  const { env, group, transport, clusterId, confirmQuorum, beforeRemoval } = service;
  const { line, calls, view, known, reads, write } = parts;
  const self = NodeId.of(service.self.id);
  const membership = new Membership({
    group,
    self,
    clusterId,
    records: () => service.machine.machine.members,
    members: () => known.members,
    write,
    isReachable: (member) => transport.isReachable(member),
    pause: () => sleep(env, MEMBERS_PAUSE_MS),
    barrier: () => reads.barrier('change the members'),
    confirmQuorum,
    beforeRemoval,
  });
  const catchUp = (): Promise<void> => reads.barrier('catch up with the member list', { timeoutMs: CATCH_UP_MS });
  return new MemberCalls({ line, calls, membership, view, self, catchUp });
}
