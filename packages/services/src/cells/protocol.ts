/** The two headers that routers and cells exchange. */

/** Set by the router: the tenant that it routed the request for, percent-encoded. */
export const TENANT_HEADER = 'quorate-tenant';
/** Set by a cell on a response to a request that has had no effect, so that the router may send it again. */
export const REFUSAL_HEADER = 'quorate-cell-refusal';

/**
 * Why a cell does not serve a tenant. `moving`: the tenant is paused for a move. `moved`: the tenant was in the cell
 * `to` when the routing table had this `epoch`.
 */
export type CellRefusal =
  { readonly kind: 'moving' } | { readonly kind: 'moved'; readonly to: string; readonly epoch: number };

export const formatRefusal = (refusal: CellRefusal): string =>
  refusal.kind === 'moving' ? 'moving' : `moved; to=${refusal.to}; epoch=${refusal.epoch}`;

/** A value that this release does not know still means that the request has had no effect. */
export function parseRefusal(text: string): CellRefusal {
  const [, to, epoch] = /^moved; to=([\w.-]{1,63}); epoch=(\d{1,15})$/.exec(text) ?? [];
  return to === undefined ? { kind: 'moving' } : { kind: 'moved', to, epoch: Number(epoch) };
}

/** A response that a router or the middleware generates itself. */
export interface Problem {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Builds an RFC 9457 response. */
export function problem(status: number, detail: string, headers: Readonly<Record<string, string>> = {}): Problem {
  return {
    status,
    headers: { 'content-type': 'application/problem+json', ...(status === 503 && { 'retry-after': '1' }), ...headers },
    body: JSON.stringify({ status, detail }),
  };
}

export const NO_TENANT: Problem = problem(400, 'The request does not name a valid tenant.');

export function refusalResponse(refusal: CellRefusal): Problem {
  const headers = { [REFUSAL_HEADER]: formatRefusal(refusal) };
  return refusal.kind === 'moving'
    ? problem(503, 'The tenant is being moved to another cell.', headers)
    : problem(421, 'The tenant is in another cell.', headers);
}
