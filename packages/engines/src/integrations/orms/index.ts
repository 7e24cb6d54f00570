export type { OrmTransaction } from './adapter.ts';
export { type TransactionPool, toKysely, toTypeOrm } from './inside.ts';
export { fromDrizzle, fromKnex, fromKysely, fromPrisma, fromSequelize, fromTypeOrm } from './orms.ts';
