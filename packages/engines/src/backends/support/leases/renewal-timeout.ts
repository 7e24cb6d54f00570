/**
 * The timeout of a renewal as a fraction of the TTL. It ends just before the next renewal, which might otherwise pick
 * another dead connection.
 */
export const RENEWAL_TIMEOUT_FRACTION = 0.32;
