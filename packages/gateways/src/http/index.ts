export { type HttpGateway, type HttpGatewayOptions, startHttpGateway } from './server.ts';
export { isSite } from './sites.ts';
export { coreMetrics, type NodeStatus, nodeStatus } from './status.ts';
