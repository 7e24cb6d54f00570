/** Limits on the memory that one connection can use. */

/** The size of a command with all its arguments. */
export const COMMAND_BYTES_MAX: number = 64 * 1024 * 1024;
/** The size of a command before authentication. Every client may use this much, even if the shared budget is spent. */
export const SMALL_COMMAND_BYTES_MAX: number = 64 * 1024;
/** Reading pauses while more commands than this wait to run. */
export const QUEUED_MAX: number = 1000;
/** Reading pauses while the waiting commands are larger than this. */
export const QUEUED_BYTES_MAX: number = 1024 * 1024;
/** Execution pauses while more replies than this are pending. */
export const PENDING_REPLIES_MAX: number = 10_000;
/**
 * Execution pauses while pending commands have written or read more. A short `SETBIT` or `COPY` can write megabytes.
 */
export const IN_FLIGHT_BYTES_MAX: number = 2 * 1024 * 1024;
/** Execution pauses while the finished replies behind a pending one are larger than this. */
export const BUFFERED_REPLY_BYTES_MAX: number = 2 * 1024 * 1024;
/** A subscriber with more unread output is disconnected. */
export const UNREAD_MESSAGE_BYTES_MAX: number = 32 * 1024 * 1024;
