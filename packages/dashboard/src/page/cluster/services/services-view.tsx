import type { JSX } from 'preact';
import { usePolling } from '../../use-polling.ts';
import { read } from '../calls/calls.ts';
import { TableHead } from '../table-head.tsx';

/** One instance in the `/services` response. */
interface Instance {
  readonly service: string;
  readonly id: string;
  readonly address: string;
  readonly port: number;
  readonly zone: string;
  readonly tags: readonly string[];
  readonly status: 'passing' | 'warning' | 'draining' | 'critical';
  readonly problems: readonly string[];
}

interface Services {
  readonly instances: readonly Instance[];
  readonly isComplete: boolean;
}

const EVERY_MS = 2000;

/** Lists the instances in the cluster's service registry. */
export function ServicesView(): JSX.Element {
  const { shown } = usePolling('services', EVERY_MS, () => read<Services>('services'));
  const { value, problem } = shown.value;
  return (
    <section class="card" aria-label="Services">
      <p class="hint">Instances that have registered through the library or through Consul’s API.</p>
      {problem !== undefined && (
        <p class="trouble" role="alert">
          {problem}
        </p>
      )}
      {value?.isComplete === true && value.instances.length === 0 && <p class="hint">No services are registered.</p>}
      {value !== undefined && value.instances.length > 0 && (
        <div class="scrolls">
          <table class="list">
            <TableHead columns={['Service', 'Instance', 'Address', 'Zone', 'Tags', 'Status']} />
            <tbody>
              {value.instances.map((instance) => (
                <InstanceRow key={`${instance.service}/${instance.id}`} instance={instance} />
              ))}
            </tbody>
          </table>
        </div>
      )}
      {value?.isComplete === false && (
        <p class="hint">The cluster has more instances than this page shows. List them with quorate services.</p>
      )}
    </section>
  );
}

function InstanceRow({ instance }: { readonly instance: Instance }): JSX.Element {
  const { service, id, address, port, zone, tags, status, problems } = instance;
  return (
    <tr>
      <th scope="row" class="name">
        {service}
      </th>
      <td class="name">{id}</td>
      <td class="id">{port === 0 ? address : `${address.includes(':') ? `[${address}]` : address}:${port}`}</td>
      <td>{zone}</td>
      <td>{tags.join(', ')}</td>
      <td class={status === 'critical' ? 'trouble' : undefined}>
        {status}
        {problems.length > 0 && ` (${problems.join('; ')})`}
      </td>
    </tr>
  );
}
