export { BoltError } from '../bolt/errors.ts';
export { type BoltSource, isBolt } from '../bolt/meta.ts';
export { DatabaseReader } from './database-reader.ts';
