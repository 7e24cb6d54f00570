/** The components that the dashboard's page bundles too. */
export { CopyLink } from './copy-link.tsx';
export { countOf } from './count-of.ts';
export { Partitions } from './partitions.tsx';
export { type Term, Terms } from './terms.tsx';
