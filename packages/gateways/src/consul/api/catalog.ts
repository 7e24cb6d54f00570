/** `/v1/catalog` and `/v1/health`: reads of the whole registry. */
import type { RegistryEntry } from '../../discovery/instance-table.ts';
import { type CatalogNode, nodeOfInstance, nodeOfMember } from '../../discovery/nodes.ts';
import { type Call, type Gateway, json } from '../exchange.ts';
import { badRequest } from '../input/fields.ts';
import { flagOf } from '../input/read-options.ts';
import type { RegistryQueries } from '../queries/registry-queries.ts';
import type { Handler, Routes } from './route.ts';
import { catalogServiceJson, checksJson, NODE_META, nodeChecksJson, nodeJson, serviceJson } from './shapes.ts';

/** The instances that a caller may read, and the nodes of those and of the cluster. */
interface Visible {
  readonly entries: readonly RegistryEntry[];
  readonly nodes: readonly CatalogNode[];
}

/** All nodes have the same metadata, so `?node-meta` selects all of them or none. */
function matchesNodeMeta({ request }: Call): boolean {
  return request.query.getAll('node-meta').every((pair) => {
    const [name = '', ...value] = pair.split(':');
    return NODE_META[name] === value.join(':');
  });
}

const isSameName = (one: string, other: string): boolean => one.toLowerCase() === other.toLowerCase();

function onNode({ entries, nodes }: Visible, name: string): Visible {
  return {
    entries: entries.filter(({ instance }) => isSameName(nodeOfInstance(instance).name, name)),
    nodes: nodes.filter((node) => isSameName(node.name, name)),
  };
}

function tagsByService({ entries }: Visible): Record<string, string[]> {
  const services = new Map<string, Set<string>>();
  for (const { instance } of entries) {
    const tags = services.get(instance.service) ?? new Set();
    for (const tag of instance.tags) tags.add(tag);
    services.set(instance.service, tags);
  }
  return Object.fromEntries(Array.from(services, ([service, tags]) => [service, [...tags]]));
}

export function catalogRoutes({ core, registry, datacenter }: Gateway, queries: RegistryQueries): Routes {
  const allChecks = ({ entries, nodes }: Visible) => [
    ...nodes.flatMap((node) => nodeChecksJson(registry.table, node)),
    ...entries.flatMap(checksJson),
  ];
  const isPassing = ({ instance, status }: RegistryEntry): boolean =>
    status === 'passing' && (registry.table.ofNode(instance.node)?.status ?? 'passing') === 'passing';

  /** Creates the handler of a query on one service. */
  const ofService =
    (render: (entry: RegistryEntry) => unknown[], { hasPassing = false } = {}): Handler =>
    (call) => {
      const { query } = call.request;
      const service = call.name.toLowerCase();
      const [tags, hasNodes] = [query.getAll('tag'), matchesNodeMeta(call)];
      const onlyPassing = hasPassing && flagOf(query, 'passing');
      const matches = (entry: RegistryEntry): boolean =>
        hasNodes &&
        (!onlyPassing || isPassing(entry)) &&
        tags.every((tag) => entry.instance.tags.some((own) => isSameName(own, tag)));
      const all = (): unknown[] => registry.table.ofService(service).filter(matches).flatMap(render);
      return queries.answer(call, { service, variant: [tags, onlyPassing, hasNodes], render: all });
    };

  /** Creates the handler of a query across services. */
  const ofAll =
    (topic: 'any' | 'services', render: (visible: Visible, name: string) => unknown): Handler =>
    (call) => {
      const hasNodes = matchesNodeMeta(call);
      const visible = (mayRead: (service: string) => boolean): Visible => {
        const { table } = registry;
        const entries = table.services.filter(mayRead).flatMap((service) => table.ofService(service));
        const nodes = [...entries.map(({ instance }) => nodeOfInstance(instance)), ...core.members.map(nodeOfMember)];
        const distinct = [...new Map(nodes.map((node) => [node.name, node])).values()];
        return { entries, nodes: distinct.sort((a, b) => (a.name < b.name ? -1 : 1)) };
      };
      return queries.answer(call, {
        topic,
        variant: hasNodes,
        render: (mayRead) => render(hasNodes ? visible(mayRead) : { entries: [], nodes: [] }, call.name),
      });
    };

  const health = (entry: RegistryEntry): unknown[] => {
    const node = nodeOfInstance(entry.instance);
    const checks = [...nodeChecksJson(registry.table, node), ...checksJson(entry)];
    return [{ Node: nodeJson(node, datacenter), Service: serviceJson(entry), Checks: checks }];
  };

  const nodeWithServices = (visible: Visible, name: string): unknown => {
    const { entries, nodes: [node] = [] } = onNode(visible, name);
    const services = Object.fromEntries(entries.map((entry) => [entry.instance.id, serviceJson(entry)]));
    return node === undefined ? null : { Node: nodeJson(node, datacenter), Services: services };
  };

  const inState = (visible: Visible, state: string): unknown => {
    if (!['any', 'passing', 'warning', 'critical'].includes(state))
      throw badRequest(`Invalid check state ${JSON.stringify(state)}: expected any, passing, warning or critical`);
    return allChecks(visible).filter(({ Status }) => state === 'any' || state === Status);
  };

  return {
    'catalog/datacenters': { GET: () => json([datacenter]) },
    'catalog/nodes': { GET: ofAll('any', ({ nodes }) => nodes.map((node) => nodeJson(node, datacenter))) },
    'catalog/node/': { GET: ofAll('any', nodeWithServices) },
    'catalog/services': { GET: ofAll('services', tagsByService) },
    'catalog/service/': { GET: ofService((entry) => [catalogServiceJson(entry, datacenter)]) },
    'health/service/': { GET: ofService(health, { hasPassing: true }) },
    'health/checks/': { GET: ofService(checksJson) },
    'health/node/': { GET: ofAll('any', (visible, name) => allChecks(onNode(visible, name))) },
    'health/state/': { GET: ofAll('any', inState) },
  };
}
