export type * from './client.ts';
export type * from './driver/pglite.ts';
export type * from './leases/subscriber.ts';
export * from './postgres.ts';
