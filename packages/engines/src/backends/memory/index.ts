export * from './memory.ts';
export * from './memory-engine.ts';
