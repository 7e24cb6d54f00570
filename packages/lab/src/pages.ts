/** A page of the site. Each has its own script, and may add a style sheet to the shared one. */
export interface SitePage {
  /** The file name, without `.html`. */
  readonly name: string;
  /** The label in the navigation. */
  readonly title: string;
  /** The folder under `src` with the page's `main.tsx` and optional `style.css`. */
  readonly folder: string;
}

export const PAGES: readonly SitePage[] = [
  { name: 'index', title: 'Simulation', folder: 'page' },
  { name: 'data', title: 'Shared data', folder: 'data' },
  { name: 'learn', title: 'Learn', folder: 'learn' },
  { name: 'live', title: 'Running cluster', folder: 'live' },
  { name: 'histories', title: 'Histories', folder: 'histories' },
];
