/** Forwards HTTP requests and WebSockets to cells. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { AttemptOutcome } from '../../balancer/outcome.ts';
import { type Exchange, hasBody, outcomeOf, type SendResult } from '../../proxy/exchange.ts';
import { requestHeaders } from '../../proxy/headers.ts';
import { sendBalanced } from '../../proxy/send-balanced.ts';
import { type CellRefusal, parseRefusal, REFUSAL_HEADER, TENANT_HEADER } from '../protocol.ts';
import type { TenantFinder } from '../tenant.ts';
import type { CellRoutes } from './cell-routes.ts';
import type { Attempt, Dispatcher, Target } from './dispatcher.ts';
import type { TableSource } from './table-source.ts';

export interface ForwarderParts {
  readonly source: TableSource;
  readonly dispatcher: Dispatcher;
  readonly routes: CellRoutes;
  readonly findTenant: TenantFinder<IncomingMessage>;
}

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

export class Forwarder {
  readonly #parts: ForwarderParts;
  /** The client sockets of open WebSockets. */
  readonly #tunnels = new Map<Socket, { readonly tenant: string; readonly target: Target }>();

  constructor(parts: ForwarderParts) {
    this.#parts = parts;
  }

  async forward(exchange: Exchange, replayLimitBytes: number): Promise<void> {
    const { request, path, host } = exchange;
    const header = (name: string): string | undefined => (name === 'host' ? host : request.headers[name]?.toString());
    const tenant = await this.#parts.findTenant({ request, target: path, header });
    if (tenant === undefined) return exchange.fail(400, 'no-tenant', 'the request does not name a valid tenant');
    const headers = [...requestHeaders(request, isRoutingHeader), TENANT_HEADER, encodeURIComponent(tenant)];
    const lengthBytes = hasBody(request) ? Number(request.headers['content-length'] ?? replayLimitBytes) : 0;
    const send = (target: Target): Promise<Attempt<true>> => this.#attempt(exchange, headers, tenant, target);
    if (await this.#parts.dispatcher.dispatch(tenant, send, Math.min(lengthBytes, replayLimitBytes))) return;
    exchange.fail(503, 'tenant-moving', 'the tenant is being moved; the request has had no effect', {
      'Retry-After': '1',
    });
  }

  /** Closes the WebSockets of tenants that have left their cell, so that the clients reconnect to the new one. */
  closeMoved(): void {
    for (const socket of this.#tunnels.keys()) this.#closeIfMoved(socket);
  }

  /** Tries the processes of one cell, as far as that is safe, and relays the result unless it is a refusal. */
  async #attempt(
    exchange: Exchange,
    headers: readonly string[],
    tenant: string,
    target: Target,
  ): Promise<Attempt<true>> {
    const route = await this.#parts.routes.route(target.cell, exchange.isWebSocket);
    const result = await sendBalanced(exchange, route, headers, outcomeInCell);
    const refusal = refusalIn(result);
    if (refusal !== undefined) {
      exchange.discard(result);
      return { kind: 'refused', refusal, canReplay: exchange.isReplayable };
    }
    exchange.relay(result);
    if (result.kind === 'upgrade') this.#track(exchange.request.socket, tenant, target);
    return { kind: result.kind === 'response' || result.kind === 'upgrade' ? 'served' : 'failed', value: true };
  }

  #track(socket: Socket, tenant: string, target: Target): void {
    if (socket.destroyed) return;
    this.#tunnels.set(socket, { tenant, target });
    socket.once('close', () => this.#tunnels.delete(socket));
    // The table may have changed during the handshake.
    this.#closeIfMoved(socket);
  }

  #closeIfMoved(socket: Socket): void {
    const { tenant, target } = this.#tunnels.get(socket)!;
    const { table } = this.#parts.source.routing.kernel;
    // A redirect may have come from a newer table than this one.
    if (table.epoch > target.epoch && table.homeOf(tenant).cell !== target.cell.name) socket.destroy();
  }
}
