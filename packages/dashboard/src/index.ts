export { type DashboardAccess, type DashboardHandler, type DashboardOptions, dashboard } from './dashboard.ts';
