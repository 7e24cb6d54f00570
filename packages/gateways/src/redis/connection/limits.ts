/** How much one client may make a node keep. */

/** Commands of one client that wait for their answers. Beyond that no more are run. */
export const OWED_MAX: number = 10_000;
/** What they may have written, or read for their answers: a few bytes of `SETBIT`, `COPY` or `GETEX` can make megabytes. */
export const WRITING_BYTES_MAX: number = 2 * 1024 * 1024;
/** Of answers that wait for an earlier one, where the connection does not count them. */
export const ANSWERED_BYTES_MAX: number = 2 * 1024 * 1024;
/** Those that wait for their turn. Beyond that no more are read. */
export const QUEUED_MAX: number = 1000;
/** What they may have together, but for the last one. */
export const QUEUED_BYTES_MAX: number = 1024 * 1024;
/** A command, with all its arguments. */
export const COMMAND_BYTES_MAX: number = 64 * 1024 * 1024;
/** Of those who have not said who they are. */
export const STRANGER_BYTES_MAX: number = 64 * 1024;
/** Of messages that a subscriber does not take. */
export const UNHEARD_BYTES_MAX: number = 32 * 1024 * 1024;
