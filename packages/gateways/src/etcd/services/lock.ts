import type { Core } from '@quorate/cluster/core';
import type { Method, UnaryMethod } from '../grpc/method.ts';
import type { HeaderOnly } from '../messages/kv.ts';
import * as pb from '../messages/lock.ts';
import { toLockServiceError } from '../translate/errors.ts';
import { leaseOf } from '../translate/requests.ts';
import { callOptions, type Headers } from './call-support.ts';
import type { Waiters } from './waiters.ts';

const NOTHING = new Uint8Array(0);

/**
 * etcd's Lock service, for clients without their own lock recipe. It interoperates with `etcdctl lock` and with
 * Quorate's client.
 */
export function lockService(core: Core, headers: Headers, waiters: Waiters): [path: string, method: Method][] {
  const lock: UnaryMethod<pb.LockRequest, pb.LockResponse> = {
    kind: 'unary',
    request: pb.LockRequest,
    response: pb.LockResponse,
    waits: true,
    async handle({ name, lease }, context) {
      try {
        const wanted = { name: Uint8Array.from(name), lease: leaseOf(lease), value: NOTHING };
        const { entry, revision } = await waiters.wait(wanted, context);
        return { header: headers.at(revision), key: entry.key };
      } catch (error) {
        throw toLockServiceError(error);
      }
    },
  };
  const unlock: UnaryMethod<pb.UnlockRequest, HeaderOnly> = {
    kind: 'unary',
    request: pb.UnlockRequest,
    response: pb.UnlockResponse,
    async handle({ key }, context) {
      try {
        const { revision } = await core.write({ kind: 'delete-range', key }, callOptions(context));
        return { header: headers.at(revision) };
      } catch (error) {
        throw toLockServiceError(error);
      }
    },
  };
  return [
    ['/v3lockpb.Lock/Lock', lock],
    ['/v3lockpb.Lock/Unlock', unlock],
  ];
}
