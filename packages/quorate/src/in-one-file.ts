/**
 * `quorate` for bundlers that build for Node.js (condition `module`): the code of the cluster comes with the import, so that an application fits into one file. What it
 * does not use they leave out.
 */
export { connect } from './client/connect.ts';
export * from './index.ts';
export { startNode } from './node/start.ts';
