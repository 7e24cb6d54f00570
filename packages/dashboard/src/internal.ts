/** What the `quorate` package needs to serve the dashboard from a command or a node. Not part of the public API. */
export { DashboardApi } from './api.ts';
export { NodeDashboard } from './cluster/node-dashboard.ts';
export { handlerOf, send } from './http/frameworks.ts';
export { type Reply, refusalReply } from './http/replies.ts';
export { Router } from './http/router.ts';
export type { ActionForm } from './section.ts';
export { allSections } from './sections/all.ts';
export { scheduleText } from './sections/schedule-text.ts';
export type { Action, History, Output, Params, Row, Session, Table, Value, View } from './views.ts';
