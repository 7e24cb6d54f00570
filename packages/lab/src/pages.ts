/** A page of the site. Each has its own script, and may add a style sheet to the shared one. */
export interface SitePage {
  /** The file name, without `.html`. */
  readonly name: string;
  /** The label in the navigation. */
  readonly title: string;
  /** The folder under `src` with the page's `main.tsx` and optional `style.css`. */
  readonly folder: string;
  /** `learn` for the lab's teaching pages, `operate` for the link to the dashboard. */
  readonly section: 'learn' | 'operate';
}

/** All pages, in the order of the navigation. */
export const PAGES: readonly SitePage[] = [
  { name: 'learn', title: 'Experiments', folder: 'learn', section: 'learn' },
  { name: 'index', title: 'Raft simulation', folder: 'page', section: 'learn' },
  { name: 'data', title: 'CRDT simulation', folder: 'data', section: 'learn' },
  { name: 'histories', title: 'History checker', folder: 'histories', section: 'learn' },
  { name: 'live', title: 'Dashboard', folder: 'no-cluster', section: 'operate' },
];
