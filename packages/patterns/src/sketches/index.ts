export * from './bloom.ts';
export * from './counting-bloom.ts';
export * from './key-hash.ts';
export * from './quotient-filter.ts';
export * from './sizing.ts';
export * from './space-saving.ts';
export * from './split-block-bloom.ts';
