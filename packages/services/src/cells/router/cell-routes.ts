/** Chooses one of a cell's processes. Each cell has its own balancer, so one cell's failures never affect another. */
import { serviceInstance } from '@quorate/patterns/discovery';
import { Balancer, type BalancerContext, type Route } from '../../balancer/balancer.ts';
import { ServiceCounters } from '../../balancer/service-counters.ts';
import { ServiceDirectory } from '../../balancer/service-directory.ts';
import { meshSettings } from '../../options.ts';
import { isUsable, type ListedInstance } from '../../registry/listing.ts';
import { authorityOf } from '../../registry/service-name.ts';
import { type DeclaredCell, hostAndPort } from '../control/layout.ts';
import type { AnyCoordinator } from '../control/layout-store.ts';

export class CellRoutes {
  readonly #directory: ServiceDirectory;
  readonly #context: BalancerContext;
  /** The balancers of the cells that have fixed addresses, by cell. */
  readonly #fixed = new Map<string, { readonly balancer: Balancer; declared?: DeclaredCell }>();

  constructor(shared: AnyCoordinator) {
    const { clock, random } = shared.context.env;
    const stream = random.stream('cell routes');
    // Without a circuit breaker, one tenant's failing requests cannot cut off the rest of its cell.
    const settings = meshSettings({ circuitOpenMs: 0 });
    this.#directory = new ServiceDirectory(shared, settings);
    this.#context = { clock, settings, random: () => stream.float() };
  }

  route(cell: DeclaredCell, isConnection: boolean): Route | Promise<Route> {
    if (cell.service !== undefined) return this.#directory.route(cell.service, { isConnection });
    const entry = this.#fixed.get(cell.name) ?? {
      balancer: new Balancer(this.#context, cell.name, new ServiceCounters()),
    };
    if (entry.declared !== cell) {
      entry.balancer.update([...new Set(cell.addresses)].map((address) => instanceAt(cell.name, address)));
      this.#fixed.set(cell.name, Object.assign(entry, { declared: cell }));
    }
    return entry.balancer.route({ isConnection });
  }

  async addressesOf(service: string): Promise<readonly string[]> {
    return (await this.#directory.lookUp(service)).instances.filter(isUsable).map(authorityOf);
  }

  /** Drops the balancers of cells that have been removed. */
  keepOnly(cells: ReadonlyMap<string, unknown>): void {
    for (const name of this.#fixed.keys()) if (!cells.has(name)) this.#fixed.delete(name);
  }

  close(): void {
    this.#directory.close();
  }
}

function instanceAt(service: string, id: string): ListedInstance {
  const { host: address, port } = hostAndPort(id);
  return { ...serviceInstance({ service, id, address, port }), status: 'passing' };
}
