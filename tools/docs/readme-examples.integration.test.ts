import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type RunningNode, startNode } from 'quorate';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { KafkaCluster, kcat, newerLibrary } from '../../tests/servers/kafka-cluster.fixture.ts';
import { PostgresServer, postgresPrograms } from '../../tests/servers/postgres-server.fixture.ts';
import { openRepo } from '../check/repo.js';
import { examplesIn, examplesOf, moduleOf } from './readme-examples.js';

const text = `# A
\`\`\`ts run
const a = 1;
\`\`\`
\`\`\`ts
not meant to run
\`\`\`
\`\`\`bash run
ls
\`\`\`
~~~js run slow node
a();

b();
~~~
`;

/** Generated modules go here, inside the workspace so that package imports resolve. The folder is ignored by git. */
const folder = new URL('./.examples/', import.meta.url);
beforeAll(() => void mkdirSync(folder, { recursive: true }));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const write = (name: string, content: string): string => {
  const file = new URL(name, folder);
  writeFileSync(file, content);
  return file.href;
};

describe('runnable examples', () => {
  test('are the blocks fenced as "ts run" or "js run", with their line numbers and labels', () => {
    expect(examplesIn('A.md', text)).toEqual([
      { path: 'A.md', line: 3, language: 'ts', labels: [], code: 'const a = 1;' },
      { path: 'A.md', line: 12, language: 'js', labels: ['slow', 'node'], code: 'a();\n\nb();' },
    ]);
  });
  test('keep their line numbers', () => {
    expect(moduleOf(examplesIn('A.md', text)[1]!).split('\n').indexOf('b();')).toBe(13);
  });
});

describe('a "// =>" assertion', () => {
  let count = 0;
  const run = (code: string): Promise<unknown> => {
    const [example] = examplesIn('A.md', `\`\`\`ts run\n${code}\n\`\`\``);
    return import(/* @vite-ignore */ write(`claim-${count++}.ts`, moduleOf(example!)));
  };
  test('passes when the value matches', async () => {
    await run(`const a: unknown[] = [1, undefined];
a; // => [1, undefined]
2n +
  1n; // => 3n
new Set('x'); // => ['x']
({ a: Number.NaN }); // => { a: Number.NaN }
a.push(2); // 3: not claimed, only told`);
  });
  test('fails with the line number when the value differs', async () => {
    await expect(run('const a: number = 1;\nif (a > 0) {\n  a + 1; // => 3\n}')).rejects.toThrow(
      'A.md:4: the value is 2, not 3',
    );
    await expect(run('undefined; // => null')).rejects.toThrow('A.md:2: the value is "undefined", not null');
  });
  test('is rejected unless it follows an expression statement', () => {
    const [example] = examplesIn('A.md', '```ts run\nconst a = 1; // => 1\n```');
    expect(() => moduleOf(example!)).toThrow('A.md:2: "// =>" must follow an expression statement on the same line');
  });
});

describe('the manual', () => {
  const examples = examplesOf(openRepo(fileURLToPath(new URL('../..', import.meta.url))));
  /** The node that examples labelled "cluster" connect to. */
  let node: RunningNode;
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-manual-'));
  beforeAll(async () => {
    const initialCluster = { manual: '127.0.0.1:1' };
    node = await startNode({ name: 'manual', dataDir, port: 0, initialCluster, logLevel: 'error' });
    await using client = await node.client();
    vi.stubEnv('QUORATE_ENDPOINTS', `127.0.0.1:${client.server?.port}`);
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await node.stop();
    rmSync(dataDir, { recursive: true });
  });
  const run = async (example: (typeof examples)[number]): Promise<unknown> =>
    import(/* @vite-ignore */ write(`example-${examples.indexOf(example)}.${example.language}`, moduleOf(example)));
  const needsPostgres = ({ labels }: (typeof examples)[number]): boolean => labels.includes('postgres');
  const needsKafka = ({ labels }: (typeof examples)[number]): boolean => labels.includes('kafka');
  const needsSqlite = ({ labels }: (typeof examples)[number]): boolean => labels.includes('sqlite');
  for (const example of examples.filter((each) => !needsPostgres(each) && !needsSqlite(each)))
    test(`${example.path}:${example.line} runs`, () => run(example));

  describe('with SQLite', () => {
    for (const example of examples.filter(needsSqlite))
      test(`${example.path}:${example.line} runs`, async () => {
        const file = write(`example-${examples.indexOf(example)}.${example.language}`, moduleOf(example));
        await promisify(execFile)(process.execPath, [fileURLToPath(file)], {
          cwd: mkdtempSync(join(dataDir, 'sqlite-')),
        });
      });
  });

  const programs = postgresPrograms();
  if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');
  describe.skipIf(programs === undefined)('with PostgreSQL', () => {
    let server: PostgresServer;
    beforeAll(async () => {
      server = await PostgresServer.start(programs!);
      // `pg` and postgres.js read their default connection settings from these variables.
      vi.stubEnv('PGHOST', server.host);
      vi.stubEnv('PGPORT', String(server.port));
      vi.stubEnv('PGUSER', 'postgres');
    });
    afterAll(() => server?.stop());
    /** Gives each example its own database, so that examples can reuse table names and idempotency keys. */
    const runInOwnDatabase = async (example: (typeof examples)[number]): Promise<void> => {
      const database = `example_${examples.indexOf(example)}`;
      await server.createDatabase(database);
      vi.stubEnv('PGDATABASE', database);
      await run(example);
    };
    for (const example of examples.filter((each) => needsPostgres(each) && !needsKafka(each)))
      test(`${example.path}:${example.line} runs`, () => runInOwnDatabase(example));

    const [path, library] = [kcat(), newerLibrary()];
    const hasKafka = path !== undefined && library !== undefined;
    if (!hasKafka) console.log('skipped: no Kafka for tests (Debian: kcat, with librdkafka of conda-forge)');
    describe.skipIf(!hasKafka)('and Kafka', () => {
      let cluster: KafkaCluster;
      beforeAll(async () => {
        cluster = await KafkaCluster.start(path!, 'orders', library);
        vi.stubEnv('KAFKA_BROKER', cluster.bootstrapAddress);
      });
      afterAll(() => cluster?.stop());
      for (const example of examples.filter(needsKafka))
        test(`${example.path}:${example.line} runs`, async () => {
          await runInOwnDatabase(example);
          await cluster.read(1);
        });
    });
  });
  test('reports an example that throws', async () => {
    const [example] = examplesIn('A.md', '```ts run\nconst a: number = 1;\nthrow new Error("a is " + a);\n```');
    await expect(import(/* @vite-ignore */ write('failing.ts', moduleOf(example!)))).rejects.toThrow('a is 1');
  });
  test('has no type errors in its examples', () => {
    for (const [index, example] of examples.entries()) write(`typed-${index}.${example.language}`, moduleOf(example));
    expect(
      typeErrors(
        'typed-*',
        examples.map(({ path }) => path),
      ),
    ).toEqual([]);
  });
  test('reports an example with a type error', () => {
    write('wrong-0.ts', moduleOf(examplesIn('A.md', '```ts run\nexport const a: number = "1";\n```')[0]!));
    expect(typeErrors('wrong-*', ['A.md'])).toEqual(["A.md:2: Type 'string' is not assignable to type 'number'."]);
  });
});

function typeErrors(include: string, places: readonly string[]): string[] {
  const compilerOptions = { noUnusedLocals: false, noUnusedParameters: false };
  write('tsconfig.json', JSON.stringify({ extends: '../../../tsconfig.json', compilerOptions, include: [include] }));
  const { status, stdout } = spawnSync('npx', ['tsc', '-p', fileURLToPath(folder)], { encoding: 'utf8' });
  const errors = stdout.split('\n').flatMap((line) => {
    const found = /-(\d+)\.[tj]s\((\d+),\d+\): error \w+: (.*)$/.exec(line);
    return found === null ? [] : [`${places[Number(found[1])]}:${found[2]}: ${found[3]}`];
  });
  if (status !== 0 && errors.length === 0) throw new Error(`the compiler failed: ${stdout}`);
  return errors;
}
