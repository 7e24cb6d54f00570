import { readFileSync } from 'node:fs';
import { defineConfig } from 'vitepress';
import { slugOf } from '../../../check/markdown.js';
import { sidebarOf } from '../sidebar.js';

const contents = readFileSync(new URL('../../../../docs/README.md', import.meta.url), 'utf8');

export default defineConfig({
  title: 'Quorate',
  description: 'Job queues, durable workflows, event streams, cron jobs and locks for Node.js, on your database',
  srcDir: 'dist/pages',
  outDir: 'dist/html',
  cacheDir: 'dist/cache',
  metaChunk: true,
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  ignoreDeadLinks: 'localhostLinks',
  // The pages are GitHub-flavoured Markdown, so `<T>`, `{ a }` and `{{ a }}` are text and anchors are GitHub's.
  markdown: {
    html: false,
    attrs: { disable: true },
    anchor: { slugify: slugOf },
    config(markdown) {
      const render = markdown.renderer.render.bind(markdown.renderer);
      markdown.renderer.render = (...input) => render(...input).replaceAll('{{', '&#123;&#123;');
    },
  },
  // The search index is one large chunk, which the browser loads on the first search.
  vite: { build: { chunkSizeWarningLimit: 5000 } },
  themeConfig: {
    nav: [
      {
        text: 'On your database',
        link: '/start/quick-start',
        activeMatch: '^/(start|features|backends|integrations|production)/',
      },
      {
        text: 'Servers and building blocks',
        link: '/cluster/running-nodes',
        activeMatch: '^/(cluster|replicated-data|services|in-process)/',
      },
      { text: 'API', link: '/reference/api' },
      { text: 'CLI', link: '/reference/cli' },
    ],
    sidebar: sidebarOf(contents),
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch: {
          searchOptions: {
            // Ranks the manual above generated and contributor pages, and the top of a page above its sections.
            boostDocument: (id, _term, stored) =>
              (/^\/(api|decisions|internals|repository)\b/.test(id) ? 0.25 : 1) *
              (String(stored?.['titles']) === '' ? 2 : 1),
          },
        },
      },
    },
  },
});
