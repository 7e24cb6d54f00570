/** Forwards HTTP requests and WebSockets to cells. */
import type { IncomingMessage } from 'node:http';
import type { EngineEnv } from '@quorate/engines';
import { after } from '@quorate/env/async';
import type { AttemptOutcome } from '../../balancer/outcome.ts';
import type { Dialer } from '../../client/dialer.ts';
import { type Exchange, hasBody, outcomeOf, type SendResult } from '../../proxy/exchange.ts';
import { requestHeaders } from '../../proxy/headers.ts';
import { sendBalanced } from '../../proxy/send-balanced.ts';
import { type CellRefusal, parseRefusal, REFUSAL_HEADER, TENANT_HEADER } from '../protocol.ts';
import type { TenantFinder } from '../tenant.ts';
import type { CellRoutes } from './cell-routes.ts';
import type { Attempt, Dispatcher, Target } from './dispatcher.ts';
import type { TableSource } from './table-source.ts';

export interface ForwarderParts {
  readonly env: EngineEnv;
  readonly dialer: Dialer;
  readonly source: TableSource;
  readonly dispatcher: Dispatcher;
  readonly routes: CellRoutes;
  readonly findTenant: TenantFinder<IncomingMessage>;
}

/** A request or WebSocket that is open in a cell. */
interface Visit {
  readonly tenant: string;
  readonly target: Target;
  isEndless: boolean;
  /** Set once the tenant has left the cell. */
  grace?: Disposable;
}

/** The time that a request has to finish after its tenant has moved. It may have committed before the move. */
const GRACE_MS = 5000;

/** A client must not be able to speak for the router. */
const isRoutingHeader = (name: string): boolean => name === TENANT_HEADER || name.startsWith('quorate-cell');

function refusalIn(result: SendResult): CellRefusal | undefined {
  const header = result.kind === 'response' ? result.response.headers[REFUSAL_HEADER] : undefined;
  return header === undefined ? undefined : parseRefusal(String(header));
}

/** A refusal comes from a healthy process, whatever its status. */
function outcomeInCell(result: SendResult): AttemptOutcome {
  return refusalIn(result) === undefined ? outcomeOf(result) : 'success';
}

function isEndless(result: SendResult): boolean {
  if (result.kind !== 'response') return result.kind === 'upgrade';
  return /^text\/event-stream\b/i.test(result.response.headers['content-type'] ?? '');
}

export class Forwarder {
  readonly #parts: ForwarderParts;
  readonly #visits = new Map<Exchange, Visit>();

  constructor(parts: ForwarderParts) {
    this.#parts = parts;
  }

  async forward(exchange: Exchange, replayLimitBytes: number): Promise<void> {
    const { request, path, host } = exchange;
    const header = (name: string): string | undefined => (name === 'host' ? host : request.headers[name]?.toString());
    const tenant = await this.#parts.findTenant({ request, target: path, header });
    if (tenant === undefined) return exchange.fail(400, 'no-tenant', 'the request does not name a valid tenant');
    const headers = [...requestHeaders(request, isRoutingHeader), TENANT_HEADER, encodeURIComponent(tenant)];
    exchange.onClose = () => this.#forget(exchange);
    const lengthBytes = hasBody(request) ? Number(request.headers['content-length'] ?? replayLimitBytes) : 0;
    const send = (target: Target): Promise<Attempt<true>> => this.#attempt(exchange, headers, tenant, target);
    if (await this.#parts.dispatcher.dispatch(tenant, send, Math.min(lengthBytes, replayLimitBytes))) return;
    exchange.fail(503, 'tenant-moving', 'the tenant is being moved; the request has had no effect', {
      'Retry-After': '1',
    });
  }

  /** Ends what is still open in the cells that tenants have left, so that the clients reconnect to the new ones. */
  closeMoved(): void {
    for (const [exchange, visit] of this.#visits) this.#closeIfMoved(exchange, visit);
  }

  /** Tries the processes of one cell, as far as that is safe, and relays the result unless it is a refusal. */
  async #attempt(
    exchange: Exchange,
    headers: readonly string[],
    tenant: string,
    target: Target,
  ): Promise<Attempt<true>> {
    const { routes, source } = this.#parts;
    const { cell } = target;
    const route = await routes.route(cell, source.routing.services.get(cell.name) ?? cell.name, exchange.isWebSocket);
    const visit: Visit = { tenant, target, isEndless: false };
    if (!exchange.isClosed) this.#visits.set(exchange, visit);
    // The table may have changed since the request was routed.
    this.#closeIfMoved(exchange, visit);
    const result = await sendBalanced(exchange, route, headers, outcomeInCell);
    const refusal = refusalIn(result);
    if (refusal !== undefined) {
      this.#forget(exchange);
      exchange.discard(result);
      return { kind: 'refused', refusal, canReplay: exchange.isReplayable };
    }
    exchange.relay(result);
    visit.isEndless = isEndless(result);
    this.#closeIfMoved(exchange, visit);
    return { kind: result.kind === 'response' || result.kind === 'upgrade' ? 'served' : 'failed', value: true };
  }

  #forget(exchange: Exchange): void {
    this.#visits.get(exchange)?.grace?.[Symbol.dispose]();
    this.#visits.delete(exchange);
  }

  #closeIfMoved(exchange: Exchange, visit: Visit): void {
    const { table } = this.#parts.source.routing.kernel;
    const { tenant, target } = visit;
    // A redirect may have come from a newer table than this one.
    if (exchange.isClosed || table.epoch <= target.epoch || table.homeOf(tenant).cell === target.cell.name) return;
    const close = (): void =>
      exchange.fail(502, 'tenant-moved', 'the tenant has moved; its former cell may have processed the request');
    if (visit.isEndless) close();
    else visit.grace ??= after(this.#parts.env, GRACE_MS, close);
  }
}
