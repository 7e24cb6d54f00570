import { type Coordinator, EngineError } from '@quorate/engines';
import { objectionToNames } from '@quorate/patterns/base';
import { DashboardApi } from './api.ts';
import { handlerOf } from './http/frameworks.ts';
import { Router } from './http/router.ts';

/** What a request may do: everything (`true`), look without acting (`'read-only'`), or nothing (`false`). */
export type DashboardAccess = boolean | 'read-only';

/** Options of {@link dashboard}. `R` is the request of Express, Fastify or `node:http`, or the context of Hono. */
// biome-ignore lint/suspicious/noExplicitAny: none of the frameworks is imported
export interface DashboardOptions<R = any> {
  /**
   * Decides what a request may do. It is called for every request, including those for the page's files. Any result
   * other than `true` or `'read-only'` is answered with 403. An error goes to the framework's error handler.
   */
  authorize(request: R): DashboardAccess | Promise<DashboardAccess>;
  /** Refuses all actions, whatever `authorize` returns. Default false. */
  readonly readOnly?: boolean | undefined;
  /** The heading of the page, such as the name of the environment. Default `Quorate dashboard`. */
  readonly title?: string | undefined;
}

/**
 * Middleware for Express and Hono, a plugin for Fastify, a listener for `http.createServer()`, and a function from a
 * Fetch API `Request` to a `Response`.
 */
// biome-ignore lint/suspicious/noExplicitAny: none of the frameworks is imported
export type DashboardHandler = (...parameters: any[]) => any;

/**
 * Creates a web page that shows and controls the queues, workflows, streams and other features of a backend, and shows
 * the members of a Quorate cluster. It works under any path, and does not need the application's handlers.
 *
 * @example
 * const page = dashboard(shared, { authorize: (request) => request.user?.isAdmin === true });
 * app.use('/admin/jobs', page); // Express or Hono
 * await fastify.register(page, { prefix: '/admin/jobs' });
 */
// biome-ignore lint/suspicious/noExplicitAny: none of the frameworks is imported
export function dashboard<R = any, Tx = never>(
  shared: Coordinator<Tx>,
  options: DashboardOptions<R>,
): DashboardHandler {
  const objection = objectionTo(shared, options);
  if (objection !== undefined) throw new EngineError('invalid-argument', `dashboard: ${objection}`);
  const api = new DashboardApi(shared as Coordinator<never>, options.title);
  const authorize = async (request: unknown): Promise<DashboardAccess> => {
    const access = await options.authorize(request as R);
    return access === true && options.readOnly === true ? 'read-only' : access;
  };
  return handlerOf(new Router(api, authorize));
}

function objectionTo<Tx>(shared: Coordinator<Tx>, options: DashboardOptions<never>): string | undefined {
  if (shared?.backend === undefined) return 'the first argument must be a coordinator, such as postgres(pool)';
  const unknown = objectionToNames(Object.keys(options ?? {}), ['authorize', 'readOnly', 'title']);
  if (unknown !== undefined) return unknown;
  if (typeof options?.authorize !== 'function')
    return 'the option authorize is required, because the page shows payloads and can delete jobs: pass a function that returns true for the requests of administrators';
  const { readOnly = false, title = '' } = options;
  if (typeof readOnly !== 'boolean') return `readOnly must be a boolean, not of type ${typeof readOnly}`;
  if (typeof title !== 'string') return `title must be a string, not of type ${typeof title}`;
  return undefined;
}
