export { type Counter, counter } from './counter.ts';
export type { Json } from './json.ts';
export type { Shared, SharedOptions } from './replica.ts';
export { type SharedMap, sharedMap } from './shared-map.ts';
export { type SharedSet, sharedSet } from './shared-set.ts';
export { type SharedText, sharedText } from './shared-text.ts';
