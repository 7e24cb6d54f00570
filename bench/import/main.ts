/** Measures the time and memory that importing each entry point of the package takes, in fresh processes. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { type Figure, table } from '../core/report.ts';
import { type Measure, measureAlternating } from '../engines/measure.ts';

/** The root of the repository is the package, so a program that runs there imports `quorate` from `dist`. */
const ROOT = fileURLToPath(new URL('../../', import.meta.url));

interface Program {
  readonly name: string;
  readonly imports: readonly string[];
  /** Runs after the imports, which it finds in `modules`. It opens no connection. */
  readonly use?: string;
}

interface Group {
  /** The first is the baseline. */
  readonly programs: readonly Program[];
  readonly target?: number;
}

const GRAPHILE: Program = { name: 'graphile-worker', imports: ['graphile-worker'] };
const alone = (name: string): Program => ({ name: `${name} alone`, imports: [name] });

/** A feature's code loads when it is first used, so the import alone would flatter Quorate. */
function withDriver(backend: string, driver: string, client: string): Program[] {
  const imports = [driver, `quorate/engines/${backend}`];
  const shared = `modules[1].${backend}(${client})`;
  return [
    { name: `Quorate with ${driver}`, imports },
    { name: '… and a queue', imports, use: `${shared}.queue('mail')` },
    { name: '… and a workflow', imports, use: `${shared}.workflow('orders', async () => {})` },
    alone(driver),
  ];
}

const GROUPS: Readonly<Record<string, Group>> = {
  postgres: { target: 1, programs: [GRAPHILE, ...withDriver('postgres', 'pg', 'new modules[0].default.Pool()')] },
  redis: {
    target: 1,
    programs: [
      { name: 'BullMQ with ioredis', imports: ['ioredis', 'bullmq'] },
      ...withDriver('redis', 'ioredis', 'new modules[0].Redis({ lazyConnect: true })'),
    ],
  },
  mysql: { programs: [GRAPHILE, ...withDriver('mysql', 'mysql2/promise', 'modules[0].createPool({})')] },
  others: {
    programs: [
      GRAPHILE,
      { name: 'quorate', imports: ['quorate'] },
      { name: 'engines/quorate with its client', imports: ['quorate/cluster/client', 'quorate/engines/quorate'] },
      ...['sqlite', 'memory', 'etcd', 'consul', 'zookeeper'].map((name) => ({
        name: `engines/${name}`,
        imports: [`quorate/engines/${name}`],
      })),
    ],
  },
};

/** Returns the milliseconds and the growth of the resident set in MiB. */
function measure({ imports, use = '' }: Program): number[] {
  const code = `
    const before = process.memoryUsage.rss();
    const startedAt = performance.now();
    const modules = [];
    for (const name of ${JSON.stringify(imports)}) modules.push(await import(name));
    ${use};
    const figures = [performance.now() - startedAt, (process.memoryUsage.rss() - before) / 2 ** 20];
    process.stdout.write(JSON.stringify(figures), () => process.exit());`;
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', code], { cwd: ROOT });
  return JSON.parse(String(output));
}

export async function benchImport(
  { runs, only }: { readonly runs: number; readonly only: readonly string[] },
  print: (text: string) => void,
): Promise<number> {
  const unknown = only.find((name) => !Object.hasOwn(GROUPS, name));
  if (unknown !== undefined) {
    print(`bench: unknown group ${unknown}; choose from ${Object.keys(GROUPS).join(', ')}`);
    return 2;
  }
  const figures: Figure[] = [];
  for (const [name, { programs, ...target }] of Object.entries(GROUPS)) {
    if (only.length > 0 && !only.includes(name)) continue;
    const measures: Measure[] = [
      { label: `import, ${name}: time`, unit: 'ms', better: 'lower', ...target },
      { label: '… memory', unit: 'MiB', better: 'lower', ...target },
    ];
    figures.push(...(await measureAlternating(runs, measures, programs, async (program) => measure(program), print)));
  }
  print(`\n${table(figures)}`);
  return 0;
}
