/** The entry point for browsers in the bundled package, where `lazy.ts` is not a file that could be replaced. */
export * from '../index.ts';
export { connect, startNode } from './browser-stubs.ts';
