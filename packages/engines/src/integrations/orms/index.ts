export type { OrmTransaction } from './adapter.ts';
export { fromDrizzle } from './drizzle.ts';
export { type TransactionPool, toKysely, toTypeOrm } from './inside.ts';
export { fromKnex, fromKysely, fromSequelize, fromTypeOrm } from './orms.ts';
export { fromPrisma } from './prisma.ts';
