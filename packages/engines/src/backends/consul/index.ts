export * from './consul.ts';
