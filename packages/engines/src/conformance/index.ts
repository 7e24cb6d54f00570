export * from './data/sharing.ts';
export * from './engine-conformance.ts';
export * from './port-link.ts';
export type * from './subject.ts';
export * from './tcp-link.ts';
