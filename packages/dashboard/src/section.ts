import type { Coordinator } from '@quorate/engines';
import type { Params, View } from './views.ts';

export type Shared = Coordinator<never>;

/** One feature's page in the dashboard. To add one, list it in `sections/all.ts`. */
export interface Section {
  /** Its name in URLs. */
  readonly id: string;
  readonly title: string;
  /** Whether the backend has the feature. Default true. */
  isSupported?(shared: Shared): boolean;
  /** Describes the view that the parameters select. It must not change anything. */
  view(shared: Shared, params: Params): Promise<View>;
  /** Each action returns a sentence about its effect, and throws if it had none. */
  readonly actions?: Readonly<Record<string, (shared: Shared, params: Params) => Promise<string>>>;
}

/** A request that the dashboard refuses. It has had no effect. */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The error for an action whose target has changed since the page showed it. */
export const conflict = (message: string): HttpError => new HttpError(409, message);

export const notFound = (message: string): HttpError => new HttpError(404, message);

export function required(params: Params, name: string): string {
  const value = params[name];
  if (value === undefined) throw new HttpError(400, `The parameter ${name} is missing.`);
  return value;
}
