/** Answers DNS messages from the registry, whatever their transport. */
import type { Core, CoreUsers } from '@quorate/cluster/core';
import type { RandomStream } from '@quorate/env';
import {
  consulDnsZone,
  type DnsQuestion,
  type DnsZone,
  fullDnsReply,
  type Instance,
  nameAsked,
  parseIpAddress,
  ServiceCatalog,
} from '@quorate/patterns/discovery';
import type { RegistryEntry } from '../discovery/instance-table.ts';
import { INSTANCE_KEYS, serviceKeys } from '../discovery/keys.ts';
import { isNodeRecord, nodeOfMember } from '../discovery/nodes.ts';
import type { DiscoveryEnv, RegistryView } from '../discovery/registry-view.ts';
import { type Codec, loadCodec } from './codec.ts';
import { EncodedReply, headerOnly, type ReplyContent, UDP_BYTES_MAX } from './encoded-reply.ts';
import { decodeQuery, type Query, type RcodeName } from './query.ts';

/** The options of the DNS gateway that do not concern its port. */
export interface DnsResponderOptions {
  readonly registry: RegistryView;
  /** The datacenter label in names. Default: `dc1`. */
  readonly datacenter?: string | undefined;
  /**
   * DNS queries carry no credentials. While authentication is enabled, they get the read permissions of this user.
   * Default: none, which refuses all queries.
   */
  readonly user?: string | undefined;
}

const PLAIN_UDP_BYTES = 512;
const TCP_BYTES = 65_535;
/** The cache is emptied when it holds this many responses and answers together. */
const CACHED_MAX = 100_000;
/** Responses also depend on the member list and on this node's freshness, which have no change notifications. */
const CACHE_MS = 1000;
const HOST_NAME = /^(?:[\w-]{1,63}\.)*[\w-]{1,63}\.?$/;

export class DnsResponder implements Disposable {
  /** The number of responses by code, for metrics. */
  readonly counts: Map<RcodeName, number> = new Map();
  readonly #env: DiscoveryEnv;
  readonly #core: Core;
  readonly #registry: RegistryView;
  readonly #permissions: CoreUsers | undefined;
  readonly #zone: DnsZone;
  readonly #codec: Codec = loadCodec();
  readonly #random: RandomStream;
  readonly #subscription: Disposable;
  readonly #catalog = new ServiceCatalog({ instancesMax: Number.POSITIVE_INFINITY, changesMax: 0 });
  readonly #notLoaded = new EncodedReply(this.#codec, { rcode: 'SERVFAIL' });
  readonly #badVersion = new EncodedReply(this.#codec, { rcode: 'BADVERS' });
  #cache = { replies: new Map<string, EncodedReply>(), size: 0, until: 0, authRevision: 0 };

  constructor(env: DiscoveryEnv, core: Core, { registry, datacenter = 'dc1', user }: DnsResponderOptions) {
    this.#env = env;
    this.#core = core;
    this.#registry = registry;
    this.#permissions = core.users?.as(user).users;
    this.#zone = consulDnsZone({ datacenter });
    this.#random = env.random.stream('dns');
    this.#subscription = registry.subscribe({ changed: (keys) => this.#update(keys) });
    this.#update(registry.table.all.map(({ key }) => key));
  }

  /** Returns the response to a message, or undefined if it gets none. */
  respond(bytes: Uint8Array, transport: 'udp' | 'tcp'): Buffer | undefined {
    const message = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes);
    const query = decodeQuery(this.#codec, message);
    if (query === undefined) return undefined;
    if (query.kind === 'invalid') return headerOnly(message, this.#count(query.rcode));
    const reply = this.#replyTo(query);
    this.#count(reply.rcode);
    const udpBytes = Math.min(UDP_BYTES_MAX, Math.max(PLAIN_UDP_BYTES, query.edns?.payloadBytes ?? 0));
    return reply.write(message, query, transport === 'tcp' ? TCP_BYTES : udpBytes, this.#random);
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  #count(rcode: RcodeName): RcodeName {
    this.counts.set(rcode, (this.counts.get(rcode) ?? 0) + 1);
    return rcode;
  }

  #replyTo({ question, edns }: Query): EncodedReply {
    if (edns !== undefined && edns.version !== 0) return this.#badVersion;
    if (!this.#registry.isLoaded) return this.#notLoaded;
    const [now, authRevision] = [this.#env.clock.monotonic(), this.#core.users?.authRevision ?? 0];
    if (now >= this.#cache.until || this.#cache.authRevision !== authRevision || this.#cache.size > CACHED_MAX)
      this.#cache = { replies: new Map(), size: 0, until: now + CACHE_MS, authRevision };
    const key = `${question.type} ${question.class} ${question.name.toLowerCase()}`;
    let reply = this.#cache.replies.get(key);
    if (reply === undefined) {
      reply = new EncodedReply(this.#codec, this.#lookUp(question));
      this.#cache.replies.set(key, reply);
      this.#cache.size += 1 + reply.size;
    }
    return reply;
  }

  #lookUp(question: DnsQuestion): ReplyContent {
    if (['AXFR', 'IXFR'].includes(question.type)) return { rcode: 'REFUSED' };
    const asked = nameAsked(question.name, this.#zone.zone, this.#zone.datacenter);
    const service = 'service' in asked ? asked.service : undefined;
    // A reverse lookup searches all services. Other names, such as SRV targets, need permission on any one.
    const denial = this.#permissions?.objectionToReading(serviceKeys(service));
    if (denial?.retryable === true) return { rcode: 'SERVFAIL' };
    if (denial !== undefined && (service !== undefined || asked.kind === 'reverse' || !this.#mayReadAny()))
      return { rcode: 'REFUSED' };
    const nodes = this.#core.members.map(nodeOfMember);
    const addressOfNode = (name: string): string | undefined =>
      nodes.find((node) => node.name.toLowerCase() === name)?.address;
    const view = { catalog: this.#catalog, freshness: this.#registry.freshness, addressOfNode };
    return fullDnsReply(question, view, this.#zone, () => this.#random.float());
  }

  #mayReadAny(): boolean {
    const { services } = this.#registry.table;
    return services.some((service) => this.#permissions?.objectionToReading(serviceKeys(service)) === undefined);
  }

  #update(keys: Iterable<string>): void {
    for (const key of keys) {
      if (isNodeRecord(key)) continue;
      const { service, recordId } = INSTANCE_KEYS.nameOfRecord(key)!;
      const entry = this.#registry.table.get(key);
      if (entry !== undefined && isServable(entry.instance.address)) this.#catalog.put(catalogInstance(entry));
      else this.#catalog.remove(service, recordId);
    }
    this.#catalog.trim();
    this.#cache.until = 0;
  }
}

function isServable(address: string): boolean {
  return parseIpAddress(address) !== undefined || HOST_NAME.test(address);
}

function catalogInstance(entry: RegistryEntry): Omit<Instance, 'revision' | 'createdRevision'> {
  const { name, instance, status, isLost } = entry;
  const { address, port, tags, meta, zone, weights, draining } = instance;
  return {
    ...{ service: name.service, id: name.recordId, addresses: [address], ports: [{ protocol: 'tcp', port }] },
    ...{ tags, meta, zone, status, isLost, isDraining: draining, checks: [], priority: 1 },
    weight: status === 'warning' ? weights.warning : weights.passing,
    ttlMs: entry.ttlMs ?? Number.POSITIVE_INFINITY,
  };
}
