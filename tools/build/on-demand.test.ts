import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { loadingOnDemand } from './on-demand.js';

const CHUNKS = {
  'chunks/base.js': 'class Base {}\nconst loaded = [];\nexport { Base, loaded };',
  'chunks/feature-queue.js': `import { Base as Parent, loaded } from "./base.js";
    import { sep } from "node:path";
    loaded.push('queue' + sep);
    class Queue extends Parent {}
    export { Queue };`,
  'chunks/feature-flow.js': `import { loaded } from "./base.js";
    import { Queue } from "./feature-queue.js";
    loaded.push('flow');
    const flow = () => new Queue();
    export { flow as start };`,
  'chunks/coordinator.js': `import { Queue } from "./feature-queue.js";
    import { start } from "./feature-flow.js";
    const shared = { queue: () => new Queue(), start: () => start() };
    export { shared };`,
  'subpaths/tool.js': 'import { Queue } from "../chunks/feature-queue.js";\nexport { Queue };',
};

const rewrite = (changed: Record<string, string> = {}): Map<string, string> =>
  loadingOnDemand(new Map(Object.entries({ ...CHUNKS, ...changed })), 'chunks/coordinator.js', (path) =>
    path.includes('feature-'),
  );

const APPLICATION = `
  import { Base, loaded } from './chunks/base.js';
  import { shared } from './chunks/coordinator.js';
  console.log(loaded.length, shared.queue() instanceof Base, loaded.join());
  const { Queue } = await import('./subpaths/tool.js');
  console.log(shared.start() instanceof Queue, loaded.join());`;

test.each(['as it is', 'bundled'])('a feature loads once, when it is first used, in an application %s', (form) => {
  const cwd = mkdtempSync(join(tmpdir(), 'quorate-on-demand-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [path, code] of rewrite().set('package.json', '{ "type": "module" }').set('app.js', APPLICATION)) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), code);
  }
  if (form === 'bundled') {
    const options = { bundle: true, platform: 'node', format: 'esm', allowOverwrite: true } as const;
    buildSync({ entryPoints: [join(cwd, 'app.js')], outfile: join(cwd, 'app.js'), ...options });
    rmSync(join(cwd, 'chunks'), { recursive: true });
  }
  expect(String(execFileSync(process.execPath, ['app.js'], { cwd }))).toBe('0 true queue/\ntrue queue/,flow\n');
});

test.each([
  ['an imported variable', 'chunks/base.js', 'let loaded = [];\nexport { loaded };', /imports the variable loaded/],
  ['import.meta in a feature', 'chunks/feature-flow.js', 'const url = import.meta.url;', /cannot use import.meta/],
  ['a dynamic import', 'subpaths/tool.js', 'import("../chunks/feature-queue.js");', /through a static import/],
  [
    'a local name that hides an import',
    'chunks/coordinator.js',
    'import { start } from "./feature-flow.js";\nfunction run(start) { start(); }',
    /cannot load on demand/,
  ],
])('the build refuses %s', (_name, path, code, message) => {
  expect(() => rewrite({ [path]: code })).toThrow(message);
});
