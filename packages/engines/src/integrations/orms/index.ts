export { fromDrizzle, fromKnex, fromKysely, fromPrisma, fromSequelize, fromTypeOrm } from './orms.ts';
