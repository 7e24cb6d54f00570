export type { ClusterStatus, MemberHealth, MemberReport, MemberView } from './live/cluster-view.ts';
export type { DataProcess, DataProcessReport, DataStatus, LiveData } from './live/data-view.ts';
export type { DashboardVisit, LiveDashboard, LiveOptions, SiteFile } from './live/live-pages.ts';
export { type HttpGateway, type HttpGatewayOptions, startHttpGateway } from './server.ts';
export { isSite } from './sites.ts';
export { coreMetrics, type NodeStatus, nodeStatus } from './status.ts';
