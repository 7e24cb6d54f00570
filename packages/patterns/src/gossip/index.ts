export * from './anti-entropy.ts';
export * from './extrema.ts';
export * from './peers.ts';
export * from './plumtree.ts';
export * from './push-sum.ts';
export * from './rumour.ts';
