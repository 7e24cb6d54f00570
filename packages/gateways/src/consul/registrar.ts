/**
 * Changes the registry for Consul's clients. Each change reads the current state, and commits one transaction that is
 * conditional on it, so an instance and its checks change atomically. A change that alters nothing writes nothing.
 */
import { isLoopback, toBytes } from '@quorate/cluster/client';
import type { TxnOperation } from '@quorate/cluster/core';
import {
  type CheckStatus,
  type InstanceCheck,
  instanceRecordName,
  parseIpAddress,
  type ServiceInstance,
  serviceInstance,
  serviceInstanceFault,
} from '@quorate/patterns/discovery';
import type { RegistryEntry } from '../discovery/instance-table.ts';
import { INSTANCE_KEYS, reportKey, serviceKeys } from '../discovery/keys.ts';
import {
  type CatalogNode,
  type ConsulExtension,
  extensionOf,
  isNodeRecord,
  NODE_SERVICE,
  nodeOfMember,
  nodeRecordKey,
} from '../discovery/nodes.ts';
import { deleteInstance, isAt, putInstance } from '../discovery/record-writes.ts';
import { commit, expectWritable } from './access.ts';
import { ApiError, type Call, type Gateway } from './exchange.ts';
import type { RequestedCheck } from './input/check.ts';
import { badRequest } from './input/fields.ts';
import type { RequestedService } from './input/service.ts';

/** The operations of a change, and the keys of the records that must not have changed since they were read. */
interface Plan {
  readonly reads: readonly string[];
  readonly operations: readonly TxnOperation[];
}

/** Finds the instance that a request refers to. Throws `ApiError` if there is none. */
export type Finder = () => Found;
type Found = Pick<RegistryEntry, 'key' | 'name' | 'instance'>;

const INSTANCES_MAX = 10_000;
const ATTEMPTS_MAX = 32;
const OUTPUT_LENGTH_MAX = 4096;
const LOCAL_HOSTS: readonly string[] = ['localhost', '127.0.0.1', '::1'];

/** Returns the node that this gateway stands for. */
export function ownNode({ core }: Gateway): CatalogNode {
  const { memberId } = core.status;
  const member = core.members.find(({ id }) => id === memberId);
  if (member === undefined) throw new ApiError(500, 'No cluster leader: this node has not joined the cluster yet');
  return nodeOfMember(member);
}

export class Registrar {
  readonly #gateway: Gateway;
  readonly #call: Call;

  constructor(gateway: Gateway, call: Call) {
    this.#gateway = gateway;
    this.#call = call;
  }

  /** The client's address, as other machines would reach it. */
  get #registrant(): string {
    const { from } = this.#call.request;
    return isLoopback(from) ? ownNode(this.#gateway).address : from;
  }

  /** Finds the record of this node's checks and maintenance. It is stored only while it has any. */
  readonly ownNode: Finder = () => {
    const { name: node, address } = ownNode(this.#gateway);
    const key = nodeRecordKey(node);
    const stored = this.#gateway.registry.table.get(key)?.instance;
    const consul: ConsulExtension = {
      ...{ nodeAddress: address, registrant: this.#registrant },
      ...{ hasAddress: false, enableTagOverride: false },
    };
    const fields = { service: NODE_SERVICE, id: NODE_SERVICE, node, address, port: 0, extensions: { consul } };
    const instance = serviceInstance({ ...stored, ...fields });
    return { key, name: instanceRecordName(instance), instance };
  };

  byId(id: string): Finder {
    return () => this.#choose(this.#gateway.registry.table.withId(id), `Unknown service ID ${JSON.stringify(id)}`);
  }

  byCheck(id: string): Finder {
    return () => this.#choose(this.#gateway.registry.table.withCheck(id), `Unknown check ID ${JSON.stringify(id)}`);
  }

  /**
   * Registers an instance, or replaces the one with its id. Checks that it no longer lists stay, unless
   * `replacesChecks`.
   */
  register(requested: RequestedService, replacesChecks: boolean): Promise<void> {
    const { table } = this.#gateway.registry;
    return this.#change(async () => {
      const fresh = this.#instanceOf(requested);
      if ([fresh.service.toLowerCase(), fresh.id].includes(NODE_SERVICE))
        throw badRequest(`Invalid service: the name ${NODE_SERVICE} is reserved`);
      expectWritable(this.#call.core, serviceKeys(instanceRecordName(fresh).service));
      for (const check of requested.checks) await this.#expectProbeable(fresh, check);
      return () => {
        const key = INSTANCE_KEYS.record(instanceRecordName(fresh));
        const replaced = table.withId(fresh.id).filter(({ instance }) => isSameInstance(instance, fresh));
        if (replaced.length === 0 && table.size >= INSTANCES_MAX)
          throw new ApiError(429, `the registry is full: it holds ${table.size} instances`);
        const before = replaced.find(({ instance }) => instance.address === fresh.address)?.instance;
        const kept = replacesChecks ? [] : (before?.checks ?? []);
        const checks = mergeChecks(kept, requested.checks, before?.checks ?? []);
        const draining = table.isNodeDown(fresh.node);
        const instance = { ...fresh, checks, draining, maintenance: replaced[0]?.instance.maintenance };
        const removals = replaced.filter((entry) => entry.key !== key).flatMap(deleteInstance);
        return {
          reads: [key, ...replaced.map((entry) => entry.key)],
          operations: [...removals, ...this.#put(key, instance)],
        };
      };
    });
  }

  deregister(find: Finder): Promise<void> {
    return this.#change(async () => () => {
      const entry = this.#writable(find);
      return { reads: [entry.key], operations: deleteInstance(entry) };
    });
  }

  update(find: Finder, change: (instance: ServiceInstance) => Partial<ServiceInstance>): Promise<void> {
    return this.#change(async () => () => {
      const { key, instance } = this.#writable(find);
      return { reads: [key], operations: this.#put(key, { ...instance, ...change(instance) }) };
    });
  }

  addCheck(check: RequestedCheck): Promise<void> {
    const isOfNode = check.serviceId === '';
    const find = isOfNode ? this.ownNode : this.byId(check.serviceId);
    // As in Consul, a node is never deregistered for a critical check.
    const stored = isOfNode ? { ...check, definition: { ...check.definition, deregisterAfterMs: undefined } } : check;
    return this.#change(async () => {
      await this.#expectProbeable(this.#writable(find).instance, check);
      return () => {
        const { key, instance } = this.#writable(find);
        const checks = mergeChecks(instance.checks, [stored], instance.checks);
        return { reads: [key], operations: this.#put(key, { ...instance, checks }) };
      };
    });
  }

  /** Restarts the TTL of a check. The record changes only with the status, so that heartbeats wake nobody. */
  report(checkId: string, status: CheckStatus, note: string): Promise<void> {
    return this.#change(async () => () => {
      const { key, name, instance } = this.#writable(this.byCheck(checkId));
      const check = instance.checks.find(({ id }) => id === checkId)!;
      if (check.definition['kind'] !== 'ttl')
        throw badRequest(`CheckID ${JSON.stringify(checkId)} does not have associated TTL`);
      const next = check.status === status ? check : { ...check, status, output: note.slice(0, OUTPUT_LENGTH_MAX) };
      const checks = instance.checks.map((each) => (each === check ? next : each));
      const report: TxnOperation = { kind: 'put', key: toBytes(reportKey(name)), value: toBytes(checkId) };
      return { reads: [key], operations: [...this.#put(key, { ...instance, checks }), report] };
    });
  }

  /** `prepare` may wait. The function that it returns reads the registry, and is called again after a conflict. */
  async #change(prepare: () => Promise<() => Plan>): Promise<void> {
    const { registry } = this.#gateway;
    await registry.sync();
    const plan = await prepare();
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const { reads, operations } = plan();
      if (operations.length === 0) return;
      const compare = reads.map((key) => isAt(key, registry.revisionsOf(key).record));
      if (await commit(this.#gateway, this.#call, { compare, success: operations })) return;
      await registry.sync();
    }
    throw new ApiError(409, 'the instance is changing concurrently, or its key holds another value: try again');
  }

  /**
   * Ids are unique only within a node, and default to the service's name. An instance of another node is therefore
   * found only for the client that registered it, so that no client removes the instance of another machine.
   */
  #choose(candidates: readonly RegistryEntry[], missing: string): RegistryEntry {
    const { name } = ownNode(this.#gateway);
    const found =
      candidates.find(({ instance }) => instance.node === name) ??
      candidates.find(({ instance }) => extensionOf(instance).registrant === this.#registrant);
    if (found === undefined) throw new ApiError(404, missing);
    return found;
  }

  #writable(find: Finder): Found {
    const entry = find();
    expectWritable(this.#call.core, serviceKeys(entry.name.service));
    return entry;
  }

  #put(key: string, instance: ServiceInstance): TxnOperation[] {
    const entry = this.#gateway.registry.table.get(key);
    const stored = entry?.instance;
    if (isNodeRecord(key) && instance.checks.length === 0 && instance.maintenance === undefined)
      return entry === undefined ? [] : deleteInstance(entry);
    if (JSON.stringify(serviceInstance(expectValid(instance))) === JSON.stringify(stored)) return [];
    return [putInstance(key, instance)];
  }

  #instanceOf({ checks: _, enableTagOverride, taggedAddresses, ...fields }: RequestedService): ServiceInstance {
    const node = ownNode(this.#gateway);
    const [registrant, hasAddress] = [this.#registrant, fields.address !== ''];
    const consul: ConsulExtension = {
      nodeAddress: node.address,
      registrant,
      hasAddress,
      enableTagOverride,
      taggedAddresses,
    };
    const address = fields.address || registrant;
    return expectValid(serviceInstance({ ...fields, address, node: node.name, extensions: { consul } }));
  }

  /** Refuses a check early if the checker would refuse to run it. */
  async #expectProbeable(instance: ServiceInstance, { host, definition }: RequestedCheck): Promise<void> {
    if (host === undefined || definition.kind === 'ttl') return;
    const { address } = instance;
    // Consul's checks run on the instance's own machine, so for an instance without an address, `localhost` means it.
    const meansLocalHost = extensionOf(instance).hasAddress === false || LOCAL_HOSTS.includes(address);
    if (!isSameHost(host, address) && !(meansLocalHost && LOCAL_HOSTS.includes(host)))
      throw badRequest(`Invalid check: only the registered address ${address} may be probed, not ${host}`);
    const target = await this.#gateway.policy.targetOf(address, definition.port);
    if (target.kind === 'refused') throw badRequest(`Invalid check: ${target.reason}`);
  }
}

function expectValid(instance: ServiceInstance): ServiceInstance {
  const fault = serviceInstanceFault(instance);
  if (fault !== undefined) throw badRequest(`Invalid service: ${fault}`);
  return instance;
}

/** Compares two instances that have the same id. A client that fails over to another node moves its registration. */
function isSameInstance(one: ServiceInstance, other: ServiceInstance): boolean {
  if (one.node === other.node) return true;
  const isSameMachine = !isLoopback(one.address) || extensionOf(one).registrant === extensionOf(other).registrant;
  return one.address === other.address && one.port === other.port && isSameMachine;
}

function isSameHost(one: string, other: string): boolean {
  const canonical = (host: string): string => parseIpAddress(host)?.bytes.join() ?? host.toLowerCase();
  return canonical(one) === canonical(other);
}

/** Adds requested checks to `kept`. A check that is among the `previous` ones keeps its status. */
function mergeChecks(
  kept: readonly InstanceCheck[],
  requested: readonly RequestedCheck[],
  previous: readonly InstanceCheck[],
): InstanceCheck[] {
  const checks = new Map(kept.map((check) => [check.id, check]));
  for (const { id, name, definition, ...initial } of requested) {
    const { status, output } = previous.find((check) => check.id === id) ?? { status: initial.status, output: '' };
    checks.set(id, { id, name, status, output, definition: { ...definition } });
  }
  return [...checks.values()];
}
