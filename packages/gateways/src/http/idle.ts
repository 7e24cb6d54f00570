/**
 * How long an idle HTTP connection is kept open: about 23 days, so in effect forever. Closing one risks a race in which
 * the client sends its next request just then, and loses it.
 */
export const IDLE_TIMEOUT_MS = 2_000_000_000;

/**
 * TCP keep-alive options that detect a dead peer on an idle connection within about two minutes. Probes start after 15
 * seconds, instead of the system default of two hours.
 */
export const TCP_KEEP_ALIVE: { readonly keepAlive: true; readonly keepAliveInitialDelay: number } = {
  keepAlive: true,
  keepAliveInitialDelay: 15_000,
};
