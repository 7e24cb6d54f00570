/** Options for outlier detection. Names and defaults follow Envoy unless noted. */
import { assert } from '../../base/index.ts';

/** The result of a request, for outlier detection. */
export type RequestResult =
  | 'success'
  /** A 5xx response other than 502, 503 or 504. */
  | 'server-error'
  /** A 502, 503 or 504 response. */
  | 'gateway-error'
  /** No response: the connection was refused or reset, or the request timed out. */
  | 'local-failure';

export type OutlierCause =
  | 'consecutive-5xx'
  | 'consecutive-gateway-failure'
  | 'consecutive-local-failure'
  | 'success-rate'
  | 'success-rate-local'
  | 'failure-percentage'
  | 'failure-percentage-local';

export interface OutlierOptions {
  /** Interval between rate analyses and readmissions. Default 10,000. */
  readonly intervalMs?: number;
  /** Duration of the first ejection. The n-th consecutive ejection lasts n times as long. Default 30,000. */
  readonly baseEjectionMs?: number;
  /** Maximum ejection duration. Default 300,000, or `baseEjectionMs` if that is larger. */
  readonly maxEjectionMs?: number;
  /** Maximum random time added to an ejection, so that endpoints do not all return at once. Default 0. */
  readonly ejectionJitterMs?: number;
  /** Maximum percentage of endpoints ejected at a time. Default 10. */
  readonly maxEjectionPercent?: number;
  /**
   * Allows one ejection regardless of `maxEjectionPercent`. Default true. Envoy's default of false never ejects from a
   * cluster of fewer than ten.
   */
  readonly alwaysEjectOne?: boolean;
  /** Counts local failures separately instead of as gateway errors. Default false. */
  readonly splitLocalFailures?: boolean;
  /** Thresholds for consecutive failures. Each defaults to 5. */
  readonly consecutive5xx?: number;
  readonly consecutiveGatewayFailure?: number;
  readonly consecutiveLocalFailure?: number;
  /** Ejects endpoints whose success rate is more than this many standard deviations below the mean. Default 1.9. */
  readonly successRateStdevFactor?: number;
  /** Minimum number of endpoints with enough requests for success-rate analysis. Default 5. */
  readonly successRateHostsMin?: number;
  /** Minimum requests per interval for an endpoint to be included in success-rate analysis. Default 100. */
  readonly successRateRequestsMin?: number;
  /** Ejects endpoints that fail at least this percentage of requests. Default 85. */
  readonly failurePercentage?: number;
  /** Minimum number of endpoints with enough requests for failure-percentage analysis. Default 5. */
  readonly failurePercentageHostsMin?: number;
  /** Minimum requests per interval for an endpoint to be included in failure-percentage analysis. Default 50. */
  readonly failurePercentageRequestsMin?: number;
  /**
   * Probability, in percent, that each cause leads to an ejection. Default 100, but 0 for gateway failures and failure
   * percentages.
   */
  readonly enforcePercent?: Partial<Record<OutlierCause, number>>;
}

export type OutlierSettings = Required<OutlierOptions> & { readonly enforcePercent: Record<OutlierCause, number> };

const DEFAULTS = {
  intervalMs: 10_000,
  baseEjectionMs: 30_000,
  ejectionJitterMs: 0,
  maxEjectionPercent: 10,
  alwaysEjectOne: true,
  splitLocalFailures: false,
  consecutive5xx: 5,
  consecutiveGatewayFailure: 5,
  consecutiveLocalFailure: 5,
  successRateStdevFactor: 1.9,
  successRateHostsMin: 5,
  successRateRequestsMin: 100,
  failurePercentage: 85,
  failurePercentageHostsMin: 5,
  failurePercentageRequestsMin: 50,
};

const ENFORCED: Record<OutlierCause, number> = {
  'consecutive-5xx': 100,
  'consecutive-gateway-failure': 0,
  'consecutive-local-failure': 100,
  'success-rate': 100,
  'success-rate-local': 100,
  'failure-percentage': 0,
  'failure-percentage-local': 0,
};

export function outlierSettings(options: OutlierOptions): OutlierSettings {
  const { baseEjectionMs = DEFAULTS.baseEjectionMs } = options;
  const settings = {
    ...DEFAULTS,
    maxEjectionMs: Math.max(300_000, baseEjectionMs),
    ...options,
    enforcePercent: { ...ENFORCED, ...options.enforcePercent },
  };
  const { enforcePercent, alwaysEjectOne: _always, splitLocalFailures: _split, ...numbers } = settings;
  for (const [name, value] of Object.entries({ ...numbers, ...enforcePercent }))
    assert(value >= 0, `${name} must be >= 0, not ${value}`);
  assert(settings.intervalMs > 0, `intervalMs must be > 0, not ${settings.intervalMs}`);
  assert(baseEjectionMs > 0, `baseEjectionMs must be > 0, not ${baseEjectionMs}`);
  assert(
    settings.maxEjectionMs >= baseEjectionMs,
    `maxEjectionMs must be at least baseEjectionMs, not ${settings.maxEjectionMs}`,
  );
  return settings;
}
