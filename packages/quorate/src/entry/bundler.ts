/**
 * The entry point for bundlers that target Node.js (the `module` export condition).
 *
 * It imports the client and the node statically, so that an application fits into one file and drops whichever it does
 * not use. It does not serve the dashboard, whose static files are not part of such a bundle.
 */
export { connect } from '../client/connect.ts';
export * from '../index.ts';
export { startNode } from '../node/start.ts';
