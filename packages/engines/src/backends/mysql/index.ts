export type * from './client.ts';
export * from './mysql.ts';
