import type { UnaryMethod } from '../grpc/method.ts';
import { GrpcCode, GrpcError } from '../grpc/status.ts';
import * as pb from '../messages/maintenance.ts';
import type { Headers } from './call-support.ts';

const { failedPrecondition, invalidArgument, unimplemented } = GrpcCode;

/**
 * etcd's Downgrade method. As in etcd, the only valid target is the previous minor version. No preparation is needed:
 * the reported version is only a setting, and the stored data does not depend on it.
 */
export function downgradeMethod(
  headers: Headers,
  clusterVersion: string,
): UnaryMethod<pb.DowngradeRequest, pb.DowngradeResponse> {
  const minor = Number(clusterVersion.split('.')[1]);
  return {
    kind: 'unary',
    request: pb.DowngradeRequest,
    response: pb.DowngradeResponse,
    async handle({ action, version }) {
      if (action > pb.DowngradeAction.cancel) throw new GrpcError(unimplemented, 'etcdserver: unknown method');
      if (action !== pb.DowngradeAction.cancel) {
        const target = /^(\d+\.\d+)(\.\d+)?$/.exec(version)?.[1];
        if (target === undefined)
          throw new GrpcError(invalidArgument, 'etcdserver: wrong downgrade target version format');
        if (target !== `3.${minor - 1}`)
          throw new GrpcError(invalidArgument, 'etcdserver: invalid downgrade target version');
      }
      if (action === pb.DowngradeAction.enable)
        throw new GrpcError(
          failedPrecondition,
          `etcdserver: a downgrade needs no preparation: restart the members with the setting etcdVersion (QUORATE_ETCD_VERSION=${version})`,
        );
      return { header: headers.at(0), version: clusterVersion };
    },
  };
}
