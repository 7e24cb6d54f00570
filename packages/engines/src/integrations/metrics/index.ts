export { measureOperations } from './metrics.ts';
