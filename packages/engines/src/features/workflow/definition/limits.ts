/** The limits on the size of a run. The options and the stored format both need them. */

export interface RunLimits {
  readonly entriesMax: number;
  readonly sizeMaxBytes: number;
}

/** A run with these limits is stored without any, so a change here would also change the limits of stored runs. */
export const DEFAULT_LIMITS: RunLimits = { entriesMax: 25_000, sizeMaxBytes: 32 * 2 ** 20 };
