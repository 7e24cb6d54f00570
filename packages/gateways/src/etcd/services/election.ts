import type { Core, TxnOperation } from '@quorate/cluster/core';
import type { CallContext, Method, StreamMethod, UnaryMethod } from '../grpc/method.ts';
import * as pb from '../messages/election.ts';
import type { HeaderOnly } from '../messages/kv.ts';
import { toLockServiceError } from '../translate/errors.ts';
import { leaseOf } from '../translate/requests.ts';
import { callOptions, type Headers } from './call-support.ts';
import { LeaderObserver } from './leader-observer.ts';
import { LockQueue } from './lock-queue.ts';
import { unknownError, type Waiters } from './waiters.ts';

/**
 * etcd's Election service, for clients without their own election recipe. It interoperates with `etcdctl elect` and
 * with Quorate's client.
 */
export function electionService(core: Core, headers: Headers, waiters: Waiters): [path: string, method: Method][] {
  const campaign: UnaryMethod<pb.CampaignRequest, pb.CampaignResponse> = {
    kind: 'unary',
    request: pb.CampaignRequest,
    response: pb.CampaignResponse,
    waits: true,
    async handle(request, context) {
      try {
        const name = Uint8Array.from(request.name);
        const wanted = { name, lease: leaseOf(request.lease), value: Uint8Array.from(request.value) };
        const { entry, lease, revision } = await waiters.wait(wanted, context);
        return { header: headers.at(revision), leader: { name, key: entry.key, rev: entry.token, lease } };
      } catch (error) {
        throw toLockServiceError(error);
      }
    },
  };
  const proclaim: UnaryMethod<pb.ProclaimRequest, HeaderOnly> = {
    kind: 'unary',
    request: pb.ProclaimRequest,
    response: pb.ProclaimResponse,
    async handle({ leader, value }, context) {
      const { key, lease } = requireLeader(leader);
      // If the request has no lease, the key keeps its current one.
      const put = {
        kind: 'put',
        key,
        value,
        ...(lease === 0 ? { ignoreLease: true } : { lease: leaseOf(lease) }),
      } as const;
      const { succeeded, revision } = await writeIfLeader(core, requireLeader(leader), put, context);
      if (!succeeded) throw unknownError('election: not leader');
      return { header: headers.at(revision) };
    },
  };
  const resign: UnaryMethod<pb.ResignRequest, HeaderOnly> = {
    kind: 'unary',
    request: pb.ResignRequest,
    response: pb.ResignResponse,
    async handle({ leader }, context) {
      const { key } = requireLeader(leader);
      const { revision } = await writeIfLeader(core, requireLeader(leader), { kind: 'delete-range', key }, context);
      return { header: headers.at(revision) };
    },
  };
  const leader: UnaryMethod<pb.LeaderRequest, pb.LeaderResponse> = {
    kind: 'unary',
    request: pb.LeaderRequest,
    response: pb.LeaderResponse,
    async handle({ name }) {
      const { entries, revision } = await new LockQueue(core, name).first().catch((error: unknown) => {
        throw toLockServiceError(error);
      });
      if (entries[0] === undefined) throw unknownError('election: no leader');
      return { header: headers.at(revision), kv: entries[0] };
    },
  };
  const observe: StreamMethod<pb.LeaderRequest, pb.LeaderResponse> = {
    kind: 'stream',
    singleRequest: true,
    request: pb.LeaderRequest,
    response: pb.LeaderResponse,
    open: (stream) => new LeaderObserver(core, headers, stream),
  };
  return [
    ['/v3electionpb.Election/Campaign', campaign],
    ['/v3electionpb.Election/Proclaim', proclaim],
    ['/v3electionpb.Election/Leader', leader],
    ['/v3electionpb.Election/Observe', observe],
    ['/v3electionpb.Election/Resign', resign],
  ];
}

function requireLeader(leader: pb.LeaderKey | undefined): pb.LeaderKey {
  if (leader === undefined) throw unknownError('"leader" field must be provided');
  return leader;
}

/** Applies `operation` only if the candidate's key still exists with the same creation revision. */
async function writeIfLeader(core: Core, { key, rev }: pb.LeaderKey, operation: TxnOperation, context: CallContext) {
  // A missing key has creation revision 0, so replace 0 with a value that never matches.
  const compare = [{ key, target: 'create', result: 'equal', operand: rev > 0 ? rev : -1 } as const];
  try {
    return await core.write({ kind: 'txn', compare, success: [operation], failure: [] }, callOptions(context));
  } catch (error) {
    throw toLockServiceError(error);
  }
}
