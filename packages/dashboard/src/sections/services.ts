import { type InstanceStatus, type ListedInstance, listServices, type ServiceListing } from '@quorate/services';
import type { Section } from '../section.ts';
import type { Badge, Params, Table, View } from '../views.ts';
import { pageOf } from './paging.ts';
import { findNames } from './search.ts';
import { unknownNameView } from './unknown-name.ts';
import { badge, count, errorExcerpt, group, jsonExcerpt, link } from './values.ts';

const TITLE = 'Services';

const STATUSES: Readonly<Record<InstanceStatus, Badge>> = {
  passing: badge('Passing', 'good'),
  warning: badge('Warning', 'warning'),
  draining: badge('Draining', 'neutral'),
  critical: badge('Critical', 'bad'),
};
const STATUS_NAMES = Object.keys(STATUSES) as readonly InstanceStatus[];

export const servicesSection: Section = {
  id: 'services',
  title: TITLE,
  async view(shared, params) {
    const services = await listServices(shared);
    // Names are stored in lower case, as in DNS.
    const name = params['service']?.toLowerCase();
    if (name === undefined) return { title: TITLE, blocks: [servicesTable(services, params)] };
    const service = services.find((each) => each.name === name);
    if (service !== undefined) return serviceView(service, params);
    const known = services.map((each) => each.name);
    return unknownNameView({ section: TITLE, noun: 'service', name, parts: 'instances', known });
  },
  searches: { covered: 'Part of the name of a service, or of the id, address or tags of an instance' },
  async find(shared, term) {
    const textsOf = ({ name, instances }: ServiceListing): string[] => [
      name,
      ...instances.flatMap((instance) => [instance.id, addressOf(instance), ...instance.tags]),
    ];
    const services = new Map((await listServices(shared)).map((service) => [service.name, textsOf(service)]));
    return findNames(
      [...services.keys()],
      term,
      'Service',
      (service) => ({ service }),
      (name) => services.get(name)!,
    );
  },
};

function servicesTable(services: readonly ServiceListing[], params: Params): Table {
  const textsOf = ({ name, instances }: ServiceListing): string[] => [name, ...instances.flatMap(({ tags }) => tags)];
  const { items, footer } = pageOf(services, params, textsOf);
  return {
    kind: 'table',
    title: 'All services',
    search: 'Search by name or tag',
    columns: ['Service', ...STATUS_NAMES.map((status) => STATUSES[status].text), 'Zones'],
    rows: items.map((service) => ({
      id: service.name,
      cells: [
        group(link(service.name, { service: service.name }), ...badgesOf(service)),
        ...STATUS_NAMES.map((status) => countIn(service, status)),
        [...new Set(service.instances.flatMap(({ zone }) => zone || []))].sort().join(', ') || null,
      ],
    })),
    empty: { title: 'No services yet', hint: 'A service appears here while it has a registered instance.' },
    ...footer,
  };
}

function serviceView(service: ServiceListing, params: Params): View {
  const { items, footer } = pageOf(service.instances, params, (instance) => [
    instance.id,
    addressOf(instance),
    instance.zone,
    ...instance.tags,
  ]);
  const instances: Table = {
    kind: 'table',
    title: 'Instances',
    search: 'Search by id, address, zone or tag',
    columns: ['Instance', 'Status', 'Address', 'Zone', 'Weight', 'Tags', 'Metadata', 'Problem'],
    rows: items.map((instance) => ({
      id: JSON.stringify([instance.node, instance.id]),
      cells: [
        instance.id,
        STATUSES[instance.status],
        { kind: 'code', text: addressOf(instance) },
        instance.zone || null,
        count(instance.status === 'warning' ? instance.weights.warning : instance.weights.passing),
        instance.tags.join(', ') || null,
        Object.keys(instance.meta).length === 0 ? null : jsonExcerpt(instance.meta),
        errorExcerpt(problemOf(instance)),
      ],
    })),
    empty: { title: 'No instance is registered' },
    ...footer,
  };
  const stats = STATUS_NAMES.map((status) => ({ label: STATUSES[status].text, value: countIn(service, status) }));
  return {
    title: service.name,
    trail: [link(TITLE, {})],
    badges: badgesOf(service),
    blocks: [{ kind: 'stats', stats }, instances],
  };
}

const countIn = ({ instances }: ServiceListing, status: InstanceStatus) =>
  count(instances.filter((each) => each.status === status).length, STATUSES[status].tone);

const badgesOf = ({ instances }: ServiceListing): Badge[] =>
  instances.some(({ status }) => status === 'passing' || status === 'warning') ? [] : [badge('Unavailable', 'bad')];

const addressOf = ({ address, port }: ListedInstance): string =>
  port === 0 ? address : `${address.includes(':') ? `[${address}]` : address}:${port}`;

function problemOf({ maintenance, checks, status }: ListedInstance): string | undefined {
  if (maintenance !== undefined) return `In maintenance: ${maintenance}`;
  const failing = checks.filter((check) => check.status !== 'passing');
  if (failing.length > 0) return failing.map(({ name, status, output }) => `${name}: ${output || status}`).join('; ');
  return status === 'critical' ? 'Its lease has expired' : undefined;
}
