export { type HybridClock, type HybridClockOptions, hybridClock } from './hybrid-clock.ts';
export type { IdGenerator } from './id-generator.ts';
export { type SnowflakeOptions, snowflake } from './snowflake.ts';
export { ulid } from './ulid.ts';
export { uuidv7 } from './uuid-v7.ts';
