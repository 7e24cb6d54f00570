/** Returns the name under which a source file is published in the site's flat directory. */
export const codeFileOf = (path: string): string => `code-${path.replace(/^packages\//, '').replaceAll('/', '-')}.txt`;
