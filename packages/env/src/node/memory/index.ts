/** Imports nothing from Node.js, so that it also loads in a browser. */
export { processMemory } from './process-memory.ts';
