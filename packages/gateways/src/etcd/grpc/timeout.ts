const UNIT_MS: Readonly<Record<string, number>> = { n: 1e-6, u: 1e-3, m: 1, S: 1000, M: 60_000, H: 3_600_000 };

/**
 * Parses a `grpc-timeout` value (up to eight digits and a unit) into milliseconds. Returns undefined if it is invalid.
 */
export function parseTimeout(value: string): number | undefined {
  const match = /^(\d{1,8})([HMSmun])$/.exec(value);
  if (match === null) return undefined;
  return Number(match[1]) * UNIT_MS[match[2]!]!;
}

/** Parses the `Grpc-Timeout` header of a JSON request. Like grpc-gateway, it allows more digits and a sign. */
export function parseGatewayTimeout(value: string): number | undefined {
  const match = /^([+-]?\d{1,19})([HMSmun])$/.exec(value);
  return match === null ? undefined : Number(match[1]) * UNIT_MS[match[2]!]!;
}
