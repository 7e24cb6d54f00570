export { DEFAULT_LINK, formatLink, type LabLink, readLink } from './link/lab-link.ts';
export { seedOptionsOf } from './link/seed-options.ts';
export { IS_CLONE, SITE, SITE_POLICY } from './site.ts';
