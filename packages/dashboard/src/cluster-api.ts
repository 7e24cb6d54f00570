/** The cluster's part of the dashboard's API, which a node serves without loading the rest of the dashboard. */
export type { LiveData } from './cluster/api/data-view.ts';
export { type LiveDashboard, type LiveOptions, LivePages, type SiteFile } from './cluster/api/live-pages.ts';
export { hasAccessToken, isSameSecret, newAccessToken } from './http/access-token.ts';
