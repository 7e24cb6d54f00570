export * from './engine-conformance.ts';
export * from './port-link.ts';
export * from './sharing.ts';
export type * from './subject.ts';
export * from './tcp-link.ts';
