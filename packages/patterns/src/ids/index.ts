export * from './held-time.ts';
export * from './ksuid.ts';
export type * from './random-pool.ts';
export * from './snowflake.ts';
export * from './snowflake-id.ts';
export * from './ulid.ts';
export * from './uuid-v7.ts';
export * from './worker-id-lease.ts';
