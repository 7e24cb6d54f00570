import { type ListedInstance, listServices } from '@quorate/services';
import type { Command } from 'commander';
import { engineCommand, listed } from '../features/engine-command.ts';

export function servicesCommand(): Command {
  return engineCommand({
    name: 'services',
    description: 'list the registered services with their instances and health',
    argument: ['name', 'list only the instances of this service'],
    examples: [
      'quorate services',
      'quorate services orders --json',
      'quorate services --engine postgres://app@db.example/shop',
    ],
    async ask(shared, only, time) {
      const all = await listServices(shared, time);
      const selected = all.filter(({ name }) => only === undefined || name === only.toLowerCase());
      if (only !== undefined && selected.length === 0)
        throw new Error(`there is no service ${only}; omit the name to list all services`);
      const head = ['SERVICE', 'ID', 'ADDRESS', 'STATUS', 'WEIGHT', 'ZONE', 'TAGS', 'REASON'];
      const instances = selected.flatMap((service) => service.instances);
      return listed(head, instances, (instance) => {
        const { service, id, address, port, status, weights, zone, tags } = instance;
        const endpoint = `${address.includes(':') ? `[${address}]` : address}:${port}`;
        const weight = status === 'warning' ? weights.warning : weights.passing;
        return [service, id, endpoint, status, weight, zone || undefined, tags.join() || undefined, reasonOf(instance)];
      });
    },
  });
}

function reasonOf({ status, maintenance, checks }: ListedInstance): string | undefined {
  if (maintenance !== undefined) return `maintenance: ${maintenance}`;
  const failing = checks.find((check) => check.status !== 'passing' && check.status === status);
  if (failing !== undefined) return `${failing.name || failing.id}: ${failing.output || failing.status}`;
  return status === 'critical' ? 'lease expired' : undefined;
}
