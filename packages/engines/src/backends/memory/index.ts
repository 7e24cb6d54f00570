export { memory } from './memory.ts';
export { MemoryBackend } from './memory-engine.ts';
