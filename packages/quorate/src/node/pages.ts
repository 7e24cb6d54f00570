/** What a node loads when someone first opens one of its pages. */
export { NodeDashboard } from '@quorate/dashboard/internal';
export { siteFiles } from './site-files.ts';
