/** The directory with the built lab: static files that any web server can serve. */
export const SITE: URL = new URL('../../../dist/lab/', import.meta.url);

/** Only a clone of the repository runs the TypeScript sources. There, `npm start` builds the site in the background. */
export const IS_CLONE: boolean = import.meta.url.endsWith('.ts');

/**
 * The site's content security policy, which allows only its own files. Each page repeats it in a meta tag, for servers
 * that send no header.
 */
export const SITE_POLICY: string = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "worker-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
].join('; ');
