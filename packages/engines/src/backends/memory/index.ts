export { MemoryEngine } from './deprecated.ts';
export { memory } from './memory.ts';
export { MemoryBackend } from './memory-engine.ts';
