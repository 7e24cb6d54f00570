/** Tenant keys, and where a request carries one. */
import { invalid, shown } from '@quorate/engines/internal';

/**
 * Where to find the tenant of a request.
 *
 * - `{ header: 'x-tenant' }`: the value of a header.
 * - `{ subdomainOf: 'example.com' }`: `acme` for the host `acme.example.com`, in lower case.
 * - `{ pathAfter: '/tenants/' }`: `acme` for the path `/tenants/acme/orders`.
 * - A function of the request, which returns undefined if there is no tenant.
 */
export type TenantSource<Request> =
  | { readonly header: string }
  | { readonly subdomainOf: string }
  | { readonly pathAfter: string }
  | ((request: Request) => string | undefined | Promise<string | undefined>);

/** A request of any framework. */
export interface RequestView<Request> {
  readonly request: Request;
  /** The path, with the query if there is one. */
  readonly target: string;
  header(name: string): string | undefined;
}

/** Resolves with undefined unless the request names a valid tenant. */
export type TenantFinder<Request> = (view: RequestView<Request>) => Promise<string | undefined>;

const TENANT = /^[^\p{Cc}\p{Cs}]{1,128}$/u;

/** Integers are accepted too, because database drivers return them for numeric ids. */
function tenantOf(value: unknown): string | undefined {
  const text = typeof value === 'bigint' || Number.isSafeInteger(value) ? String(value) : value;
  return typeof text === 'string' && TENANT.test(text) ? text : undefined;
}

export function checkTenant(value: unknown): string {
  const tenant = tenantOf(value);
  if (tenant !== undefined) return tenant;
  throw invalid(`a tenant must be a string of 1 to 128 characters without control characters, not ${shown(value)}`);
}

export function percentDecoded(text: string | undefined): string | undefined {
  try {
    return text === undefined ? undefined : decodeURIComponent(text);
  } catch {
    return undefined;
  }
}

export function tenantFinder<Request>(source: TenantSource<Request>): TenantFinder<Request> {
  return checked(reader(source));
}

export function checked<Request>(read: (view: RequestView<Request>) => unknown): TenantFinder<Request> {
  return async (view) => tenantOf(await read(view));
}

function reader<Request>(source: TenantSource<Request>): (view: RequestView<Request>) => unknown {
  if (typeof source === 'function') return ({ request }) => source(request);
  const [[kind, value] = [], ...others] = Object.entries(source ?? {});
  if (typeof value === 'string' && others.length === 0) {
    if (kind === 'header' && /^[\w-]+$/.test(value)) return (view) => view.header(value.toLowerCase());
    if (kind === 'subdomainOf' && /^[\w-][\w.-]*$/.test(value)) return (view) => subdomain(view.header('host'), value);
    if (kind === 'pathAfter' && value.startsWith('/')) return (view) => segmentAfter(view.target, value);
  }
  throw invalid(
    `tenant must be { header: 'x-tenant' }, { subdomainOf: 'example.com' }, { pathAfter: '/tenants/' } or a function, not ${JSON.stringify(source)}`,
  );
}

function subdomain(host: string | undefined, domain: string): string | undefined {
  const [, label, rest] = /^([\w-]+)\.([\w.-]+?)\.?(?::\d+)?$/.exec(host?.toLowerCase() ?? '') ?? [];
  return rest === domain.toLowerCase() ? label : undefined;
}

function segmentAfter(target: string, path: string): string | undefined {
  const prefix = path.endsWith('/') ? path : `${path}/`;
  return target.startsWith(prefix) ? percentDecoded(target.slice(prefix.length).split(/[/?#]/, 1)[0]) : undefined;
}
