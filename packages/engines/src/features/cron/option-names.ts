/** The coordinator needs these names before the rest of this feature is loaded. `copyOf` compares them with the type. */
export const CRON_OPTIONS = {
  cron: true,
  timeZone: true,
  everyMs: true,
  missed: true,
  attemptsMax: true,
  retryDelayMs: true,
  historyMax: true,
  runMaxMs: true,
  warnAfterMs: true,
  concurrentMax: true,
  ttlMs: true,
  timeoutMs: true,
  onError: true,
  signal: true,
} as const;
