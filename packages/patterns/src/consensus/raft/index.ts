export * from './lost-data-error.ts';
export * from './membership/configuration.ts';
export * from './raft.ts';
export * from './rules.ts';
export type * from './status.ts';
export * from './types.ts';
