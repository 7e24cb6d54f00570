import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { EngineEnv, WarningOptions } from '@quorate/engines';
import {
  boundary,
  checkCalls,
  checkKnown,
  invalid,
  messageOf,
  type Names,
  processEnv,
  shown,
  Warnings,
} from '@quorate/engines/internal';
import { formatMetrics } from '@quorate/env';
import { ANY, rejects, throws } from '@quorate/patterns/base';
import type { CellStore } from '../ownership/cell-store.ts';
import { NO_TENANT, problem, refusalResponse, TENANT_HEADER } from '../protocol.ts';
import { respondOnSocket } from '../respond.ts';
import { checked, checkTenant, percentDecoded, type TenantFinder, type TenantSource, tenantFinder } from '../tenant.ts';
import { type AdmittedRequest, Gatekeeper } from './gatekeeper.ts';
import { type Admit, type CellMiddleware, cellMiddleware, viewOfNodeRequest } from './middleware.ts';

/** Options of {@link cell}. */
export interface CellOptions extends WarningOptions {
  /**
   * Where to find a request's tenant. A function receives the request of Express or Fastify, or the context of Hono.
   * Default: the header `quorate-tenant`, which the cell router sets.
   */
  // biome-ignore lint/suspicious/noExplicitAny: none of the three frameworks is imported
  readonly tenant?: TenantSource<any> | undefined;
  /** The clock and timers, for simulations. */
  readonly env?: EngineEnv | undefined;
}

/** A request that the middleware has admitted, from {@link Cell.of}. It does not depend on the async context. */
export interface CellRequest<Tx> {
  /** The request's tenant. It is not authenticated. */
  readonly tenant: string;
  /** {@link Cell.guard} for this request and its tenant. It may be destructured. */
  guard(tx: Tx): Promise<void>;
}

const OPTIONS: Names<CellOptions> = { tenant: true, env: true, logger: true, onWarning: true };
const UNCHECKED = problem(503, 'The cell cannot check whether it owns the tenant.');

/** The part of an application process that refuses the tenants of other cells. Create it with {@link cell}. */
export class Cell<Tx> {
  static {
    checkCalls(
      Cell,
      boundary<Pick<Cell<unknown>, 'of' | 'guard' | 'owns' | 'admitUpgrade' | 'metrics'>>('cell', {
        of: throws(ANY),
        guard: rejects(ANY, ANY),
        owns: rejects(ANY),
        admitUpgrade: rejects(ANY, ANY),
        metrics: throws(),
      }),
    );
  }

  /**
   * Refuses requests for tenants that this cell does not serve, and requests without a tenant, before they are handled.
   */
  readonly middleware: CellMiddleware;
  readonly #gatekeeper: Gatekeeper<Tx>;
  readonly #admit: Admit;
  readonly #admissions = new WeakMap<object, AdmittedRequest>();

  /** @internal */
  constructor(gatekeeper: Gatekeeper<Tx>, findTenant: TenantFinder<unknown>, warnings: Warnings) {
    this.#gatekeeper = gatekeeper;
    this.#admit = async (view) => {
      try {
        const tenant = await findTenant(view);
        if (tenant === undefined) return NO_TENANT;
        const refusal = await gatekeeper.admit(tenant);
        return refusal === undefined ? tenant : refusalResponse(refusal);
      } catch (error) {
        warnings.once('QUORATE_CELLS', `cannot check whether this cell owns a tenant: ${messageOf(error)}`, { error });
        return UNCHECKED;
      }
    };
    this.middleware = cellMiddleware(gatekeeper, this.#admit, this.#admissions);
  }

  /**
   * Returns the tenant and the guard of a request. Pass the request of `node:http`, Express or Fastify, or the context
   * of Hono. Throws if the middleware has not admitted it.
   *
   * @example
   * const { tenant, guard } = local.of(request);
   * await client.query('begin');
   * await guard(client);
   */
  of(request: object): CellRequest<Tx> {
    const admitted = this.#admissions.get(request);
    if (admitted === undefined)
      throw invalid(`of() needs a request that the middleware of this cell has admitted, not ${shown(request)}`);
    const { tenant } = admitted;
    return { tenant, guard: (tx) => this.#gatekeeper.guard(tx, tenant, admitted) };
  }

  /**
   * The tenant of the current async context, or undefined outside a request and after its response. Prefer {@link of},
   * because the callbacks of a shared connection may run in the context of another request.
   */
  get tenant(): string | undefined {
    return this.#gatekeeper.current?.tenant;
  }

  /**
   * Keeps the tenant in this cell until the transaction ends. Call it first in every transaction that writes a tenant's
   * data, in requests and in background jobs. Rejects with a `WrongCellError` if this cell does not serve the tenant.
   *
   * If the first guard of a request rejects, the router replays the request, so cause no other side effect before it.
   *
   * @param tenant Default: the tenant of the current request.
   * @example
   * await client.query('begin');
   * await local.guard(client, job.tenant);
   */
  async guard(tx: Tx, tenant: string | undefined = this.tenant): Promise<void> {
    if (tenant === undefined)
      throw invalid(
        'guard() needs a tenant outside a request that the middleware has admitted, and after its response: pass one, or use of(request).guard',
      );
    await this.#gatekeeper.guard(tx, checkTenant(tenant));
  }

  /** Returns whether this cell serves the tenant. The answer may be outdated at once: only `guard` prevents a move. */
  async owns(tenant: string): Promise<boolean> {
    return (await this.#gatekeeper.admit(checkTenant(tenant))) === undefined;
  }

  /**
   * Checks a WebSocket or other upgrade request, which bypasses middleware. Resolves with its tenant, or refuses the
   * request and resolves with undefined.
   */
  async admitUpgrade(request: IncomingMessage, socket: Duplex): Promise<string | undefined> {
    // Node.js removes its own listener before it emits `upgrade`, and the client may disconnect during the check.
    socket.on('error', () => {});
    const admitted = await this.#admit(viewOfNodeRequest(request, request));
    return typeof admitted === 'string' ? admitted : void respondOnSocket(socket, admitted);
  }

  /** Returns the metrics of this process, in Prometheus's text format. */
  metrics(): string {
    const samples = Object.entries(this.#gatekeeper.refusals).map(([reason, value]) => ({ labels: { reason }, value }));
    const help = 'Requests and transactions refused, by reason.';
    return formatMetrics([{ name: 'quorate_cell_refusals_total', type: 'counter', help, samples }]);
  }
}

/**
 * Makes this process part of the cell whose database is behind `store`. It never contacts the control plane.
 *
 * @example
 * const local = cell(postgresCellStore(pool));
 * app.use(local.middleware);
 */
export function cell<Tx>(store: CellStore<Tx>, options: CellOptions = {}): Cell<Tx> {
  checkKnown('cell', options, OPTIONS);
  if (typeof store?.readLocked !== 'function')
    throw invalid(`cell() needs a store such as postgresCellStore(pool), not ${shown(store)}`);
  const { tenant, env = processEnv() } = options;
  const findTenant =
    tenant === undefined ? checked((view) => percentDecoded(view.header(TENANT_HEADER))) : tenantFinder(tenant);
  return new Cell(new Gatekeeper(store, env), findTenant, new Warnings(options));
}
