/**
 * The page that shows the source code of the experiments. It needs no script: the URL's fragment selects a file.
 */
import { readFileSync } from 'node:fs';

const ROOT = new URL('../../', import.meta.url);
const STYLE = 'section:not(:target){display:none}h1{font:bold 1rem monospace}pre{white-space:pre-wrap}';

/** @param {string} text */
const escapeHtml = (text) => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');

/**
 * Returns the files of the page, by name.
 *
 * @param {string} policy The site's content security policy.
 * @param {Iterable<string>} paths The source files, relative to the root of the repository.
 */
export function codePage(policy, paths) {
  const sections = [...new Set(paths)].map((path) => {
    const code = escapeHtml(readFileSync(new URL(path, ROOT), 'utf8'));
    return `<section id="${path}"><h1>${path}</h1><pre>${code}</pre></section>`;
  });
  const page = `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta http-equiv="Content-Security-Policy" content="${policy}">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta name="color-scheme" content="light dark">
    <title>Source code · Quorate lab</title>
    <link rel="icon" href="icon.svg">
    <link rel="stylesheet" href="code.css">
  </head>
  <body><main>${sections.join('\n')}</main></body>
</html>
`;
  return { 'code.html': page, 'code.css': STYLE };
}
