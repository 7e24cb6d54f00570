/**
 * The server keeps the locks of a statement until it has written the whole response to the socket. If that does not fit
 * into the socket's buffer, a client that has paused or vanished keeps those locks indefinitely, and no timeout of the
 * server applies. So a statement that takes locks returns ids, and only as many values as this limit allows. A plain
 * read fetches the others after the commit.
 *
 * Buffers have at least 64 KiB. That leaves room for the ids of 1,000 jobs, and for two results of this size.
 */
export const LOCKED_RESPONSE_MAX_BYTES = 16_384;
