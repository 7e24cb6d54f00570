import { readFile } from 'node:fs/promises';
import { notFound } from '../section.ts';
import { type Reply, reply } from './replies.ts';

/** Releases must agree on these names, because two of them may serve one page during an upgrade. */
const FILE_TYPES = new Map([
  ['database.js', 'text/javascript'],
  ['database.css', 'text/css'],
  ['icon.svg', 'image/svg+xml'],
]);

const PAGE = `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta name="color-scheme" content="light dark">
    <title>Quorate dashboard</title>
    <link rel="icon" href="?file=icon.svg">
    <link rel="stylesheet" href="?file=database.css">
    <script type="module" src="?file=database.js"></script>
  </head>
  <body>
    <noscript>This page requires JavaScript.</noscript>
  </body>
</html>
`;

export async function pageReply(): Promise<Reply> {
  // A missing script would leave the page blank, so report it here, where the user sees it.
  await textOf('database.js');
  return reply(200, 'text/html', PAGE);
}

export async function fileReply(name: string): Promise<Reply> {
  const type = FILE_TYPES.get(name);
  if (type === undefined) throw notFound(`There is no file ${name}.`);
  return reply(200, type, await textOf(name));
}

async function textOf(name: string): Promise<string> {
  try {
    // Loaded late, because locating the files throws in some bundles, and the application must still start.
    const { SITE } = await import('../site.ts');
    return await readFile(new URL(name, SITE), 'utf8');
  } catch (cause) {
    const advice = 'if the program is bundled, mark quorate as external; in a clone, run npm run build:pages';
    throw new Error(`the dashboard's files were not found: ${advice}`, { cause });
  }
}
