export type * from './driver/connection.ts';
export * from './sqlite.ts';
