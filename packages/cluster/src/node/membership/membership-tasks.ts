import type { CoreService } from '../../core/service/core-service.ts';
import type { ServedMachine } from '../../core/service/served-machine.ts';
import type { MemberRecord } from '../../protocol/requests.ts';
import type { RaftGroup } from '../../raft/index.ts';
import type { NodeTransport } from '../../transport/index.ts';
import type { NodeContext } from '../node-context.ts';
import { logMissingMembers } from '../waiting.ts';
import { AddressRepair } from './address-repair.ts';
import { ownRecord } from './identity.ts';
import { MemberRegistration } from './member-registration.ts';
import { RemovalWatch } from './removal-watch.ts';

interface MembershipTaskParts {
  readonly service: CoreService;
  readonly machine: ServedMachine;
  readonly group: RaftGroup;
  readonly transport: NodeTransport;
  /** The members that the node knew before it restarted. */
  readonly remembered: readonly MemberRecord[];
  /** Whether a learner asks to become a voter. */
  readonly promote: boolean;
  readonly onRemoved: () => void;
}

export function startMembershipTasks(node: NodeContext, parts: MembershipTaskParts): void {
  const { env, config, identity } = node;
  const { service, machine, group, transport, remembered, promote } = parts;
  const { nodeId } = identity;
  const registration = new MemberRegistration({
    env,
    core: service,
    self: ownRecord(config, nodeId, transport.address),
    recorded: () => machine.machine.members.find(({ id }) => id === nodeId),
    promote,
  });
  const repair = new AddressRepair({
    env,
    view: service.view,
    clusterId: identity.clusterId,
    self: ownRecord(config, nodeId, transport.address),
    // A node that no leader has ever reached has no member list, only what it was told when it joined.
    members: () => (service.members.length > 0 ? service.members : remembered),
    hasRivals: () => transport.rivals.length > 0,
    config,
  });
  const watch = new RemovalWatch({
    env,
    core: service,
    clusterId: identity.clusterId,
    isTrusted: (member) => transport.speaksFor(member),
    removed() {
      service.removed = true;
      const fields = { node: config.name, id: nodeId, cluster: identity.clusterId };
      env.log.warn('this node was permanently removed from the cluster', fields);
      parts.onRemoved();
    },
  });
  const missing = logMissingMembers(env, {
    view: service.view,
    group,
    members: () => service.members,
    isReachable: (member) => transport.isReachable(member),
    rivals: () => transport.rivals,
    self: { id: nodeId, name: config.name },
  });
  node.onStop(async () => {
    registration[Symbol.dispose]();
    repair[Symbol.dispose]();
    watch[Symbol.dispose]();
    missing[Symbol.dispose]();
  });
}
