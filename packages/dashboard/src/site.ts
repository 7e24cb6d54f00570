/** The directory with the built script, style sheet and icon of the page. */
export const SITE: URL = new URL('../../../dist/dashboard/', import.meta.url);
