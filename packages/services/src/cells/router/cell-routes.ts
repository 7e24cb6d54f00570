/** Chooses one of a cell's processes. Each cell has its own balancer, so one cell's failures never affect another. */
import type { EngineEnv } from '@quorate/engines';
import type { Balancer, Route } from '../../balancer/balancer.ts';
import { fixedBalancer, instanceAt } from '../../balancer/fixed-balancer.ts';
import { ServiceDirectory } from '../../balancer/service-directory.ts';
import { meshSettings } from '../../options.ts';
import { isUsable } from '../../registry/listing.ts';
import { authorityOf } from '../../registry/service-name.ts';
import type { DeclaredCell } from '../control/layout.ts';
import type { AnyCoordinator } from '../control/layout-store.ts';

export class CellRoutes {
  readonly #env: EngineEnv;
  readonly #directory: ServiceDirectory;
  /** The balancers of the cells that have fixed addresses, by cell. */
  readonly #fixed = new Map<string, { readonly balancer: Balancer; readonly declared: DeclaredCell }>();

  constructor(shared: AnyCoordinator) {
    this.#env = shared.context.env;
    // Without a circuit breaker, one tenant's failing requests cannot cut off the rest of its cell.
    this.#directory = new ServiceDirectory(shared, meshSettings({ circuitOpenMs: 0 }));
  }

  /** @param service With TLS, the name in the certificates of a cell that has addresses. */
  route(cell: DeclaredCell, service: string, isConnection: boolean): Route | Promise<Route> {
    if (cell.service !== undefined) return this.#directory.route(cell.service, { isConnection });
    const [known, key] = [this.#fixed.get(cell.name), service.toLowerCase()];
    const balancer = known?.balancer.service === key ? known.balancer : fixedBalancer(this.#env, key);
    if (known?.declared !== cell || known.balancer !== balancer) {
      balancer.update([...new Set(cell.addresses)].map((address) => instanceAt(key, address)));
      this.#fixed.set(cell.name, { balancer, declared: cell });
    }
    return balancer.route({ isConnection });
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
