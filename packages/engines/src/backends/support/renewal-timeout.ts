/** Of a lease's time. Just less than until the next renewal, which would else take another connection that is dead. */
export const RENEWAL_PATIENCE = 0.32;
