/**
 * The stored definition of a health check. It names no host: a probe always goes to the instance's registered address.
 */
import { validateHeaderName, validateHeaderValue } from 'node:http';

/** The properties of every check. */
interface Common {
  /** The instance is deregistered after the check has been critical for this long. */
  readonly deregisterAfterMs?: number | undefined;
  readonly notes?: string | undefined;
}

interface Probed extends Common {
  readonly port: number;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** Consecutive successes needed to become healthy. */
  readonly rise: number;
  /** Consecutive failures needed to become critical. */
  readonly fall: number;
}

interface Secured {
  readonly tls: boolean;
  readonly tlsSkipVerify: boolean;
  readonly tlsServerName?: string | undefined;
}

/** A check that the cluster runs by connecting to the instance. */
export type ProbeDefinition =
  | ({ readonly kind: 'tcp' } & Probed)
  | ({ readonly kind: 'grpc'; readonly service: string } & Probed & Secured)
  | ({
      readonly kind: 'http';
      readonly method: string;
      /** The path and query. */
      readonly path: string;
      readonly headers: Readonly<Record<string, readonly string[]>>;
      readonly body: string;
    } & Probed &
      Secured);

export type CheckDefinition = ProbeDefinition | ({ readonly kind: 'ttl'; readonly ttlMs: number } & Common);

export const INTERVAL_MS_MIN = 1000;
export const DEREGISTER_AFTER_MS_MIN = 60_000;
const TIMEOUT_MS_MAX = 60_000;
const DURATION_MS_MAX = 365 * 24 * 3_600_000;
const TEXT_LENGTH_MAX = 8192;
const METHODS: readonly unknown[] = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'];
/** These would let a check append a second request, or switch to another protocol. */
const FRAMING_HEADERS = /^(?:content-length|transfer-encoding|connection|upgrade|expect)$/i;

const isBetween = (value: unknown, min: number, max: number): boolean =>
  typeof value === 'number' && value >= min && value <= max;
const isText = (value: unknown): value is string => typeof value === 'string' && value.length <= TEXT_LENGTH_MAX;

/**
 * Validates a definition, including the types of its fields, because any client with write permission can store one.
 * Returns an error message, or undefined if it is valid.
 */
export function definitionFault(definition: CheckDefinition): string | undefined {
  const { deregisterAfterMs = DEREGISTER_AFTER_MS_MIN, notes = '' } = definition;
  if (!isBetween(deregisterAfterMs, DEREGISTER_AFTER_MS_MIN, DURATION_MS_MAX))
    return 'DeregisterCriticalServiceAfter must be between one minute and one year';
  if (!isText(notes)) return `Notes must have at most ${TEXT_LENGTH_MAX} characters`;
  if (definition.kind === 'ttl')
    return isBetween(definition.ttlMs, 1, DURATION_MS_MAX) ? undefined : 'TTL must be between 1ms and one year';
  const { port, intervalMs, timeoutMs, rise, fall } = definition;
  if (!Number.isInteger(port) || !isBetween(port, 1, 65_535))
    return `the port must be 1 to 65535, not ${JSON.stringify(port)}`;
  if (!isBetween(intervalMs, INTERVAL_MS_MIN, DURATION_MS_MAX)) return 'Interval must be between 1s and one year';
  if (!isBetween(timeoutMs, 1, TIMEOUT_MS_MAX)) return 'Timeout must be between 1ms and 1m';
  if (!isBetween(rise, 1, 1000) || !isBetween(fall, 1, 1000))
    return 'SuccessBeforePassing and FailuresBeforeCritical must be at most 1000';
  if (definition.kind === 'tcp') return undefined;
  if (!isText(definition.tlsServerName ?? '')) return 'TLSServerName must be a host name';
  if (definition.kind === 'grpc') return isText(definition.service) ? undefined : 'the gRPC service name is too long';
  return definition.kind === 'http' ? httpFault(definition) : 'this kind of check is not supported';
}

function httpFault({ method, path, headers, body }: Extract<CheckDefinition, { kind: 'http' }>): string | undefined {
  if (!METHODS.includes(method)) return `Method must be one of ${METHODS.join(', ')}, not ${JSON.stringify(method)}`;
  if (!isText(path) || !/^\/[!-~]*$/.test(path)) return 'the path of the URL is invalid or too long';
  if (!isText(body)) return `Body must have at most ${TEXT_LENGTH_MAX} characters`;
  if (typeof headers !== 'object' || headers === null || !isText(JSON.stringify(headers)))
    return `Header must have at most ${TEXT_LENGTH_MAX} characters`;
  for (const [name, values] of Object.entries(headers)) {
    if (FRAMING_HEADERS.test(name)) return `Header must not set ${name}`;
    try {
      validateHeaderName(name);
      for (const value of values) validateHeaderValue(name, value);
    } catch {
      return `the header ${JSON.stringify(name)} is invalid`;
    }
  }
  return undefined;
}
