import { BrandedError } from '@quorate/patterns/base';
import { type CellRefusal, REFUSAL_HEADER, refusalResponse } from '../protocol.ts';

/**
 * The error of `guard()` when the cell does not serve the tenant. Roll the transaction back. A background job should
 * retry later if `reason` is `moving`, and leave the tenant to its new cell if it is `moved`.
 */
export class WrongCellError extends BrandedError {
  /** @internal */
  static override readonly brand: string = 'quorate.WrongCellError';
  override readonly name = 'WrongCellError';
  readonly code = 'wrong-cell';
  readonly reason: 'moving' | 'moved';
  readonly tenant: string;
  /** The HTTP status, which the default error handlers of Express and Fastify use: 503 or 421. */
  readonly statusCode: number;
  /** The response headers, for the same handlers. */
  readonly headers: Readonly<Record<string, string>>;

  /** @internal */
  constructor(cell: string, tenant: string, refusal: CellRefusal, mayReplay: boolean) {
    const state = refusal.kind === 'moving' ? 'is being moved' : 'is in another cell';
    super(`cell ${cell} does not serve tenant ${tenant}, which ${state}`);
    const { status, headers } = refusalResponse(refusal);
    this.reason = refusal.kind;
    this.tenant = tenant;
    // A client may repeat a request after a 421, which is wrong once part of it has taken effect.
    this.statusCode = mayReplay ? status : 503;
    this.headers = mayReplay ? { [REFUSAL_HEADER]: headers[REFUSAL_HEADER]! } : {};
  }

  /** The response, which the default error handler of Hono uses. */
  getResponse(): Response {
    return new Response(this.message, { status: this.statusCode, headers: this.headers });
  }
}
