/** The empty list. A step passes many checks that find nothing, and they share it instead of allocating their own. */
export const NONE: readonly never[] = [];
