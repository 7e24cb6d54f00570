import { execFile } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect } from 'vitest';

export const REPOSITORY = fileURLToPath(new URL('../../', import.meta.url));

/** A test's environment, without the variables through which the `npm` that started it would configure a nested one. */
const ENV = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(npm_(?!config_(registry|cache)$)|INIT_CWD$|NODE_ENV$)/.test(name)),
);

/** A user's project in a temporary directory. */
export class Project {
  readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
    this.write('package.json', '{ "name": "app", "private": true }');
  }

  path(file: string): string {
    return join(this.directory, file);
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(this.path(file)), { recursive: true });
    writeFileSync(this.path(file), text);
  }

  /** Runs a command and returns its standard output. If it fails, the error contains all of its output. */
  run(command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    const options = { cwd: this.directory, env: { ...ENV, ...env }, maxBuffer: 2 ** 26 };
    return new Promise((resolve, reject) => {
      execFile(command, args, options, (error, stdout, stderr) => {
        if (error === null) resolve(stdout.trim());
        else reject(new Error(`${command} ${args.join(' ')} exited with ${error.code}:\n${stdout}${stderr}`));
      });
    });
  }

  /** Runs a command that needs the package registry. vitest.config.ts hides the CA certificates from all others. */
  runOnline(command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    return this.run(command, args, { NODE_EXTRA_CA_CERTS: process.env['AUTHORITIES_FOR_NPM'], ...env });
  }

  npmInstall(...args: string[]): Promise<string> {
    return this.runOnline('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', ...args]);
  }

  /** Some entry points import an optional peer dependency. This makes them available in the parent directory. */
  linkPeers(): void {
    const manifest = JSON.parse(readFileSync(this.path('node_modules/quorate/package.json'), 'utf8'));
    const scopes = Object.keys(manifest.peerDependencies).map((name) => name.split('/')[0]!);
    this.write('../node_modules/.keep', '');
    for (const folder of new Set([...scopes, '@types']))
      symlinkSync(join(REPOSITORY, 'node_modules', folder), this.path(`../node_modules/${folder}`));
  }

  /** Saves a program and runs it with Node.js. */
  node(file: string, program: string, ...flags: string[]): Promise<string> {
    this.write(file, program);
    return this.run(process.execPath, [...flags, file]);
  }

  /** Runs the README's example with a runtime, by default Node.js, and checks what it prints. */
  async expectReadmeExample(command: string = process.execPath, ...args: string[]): Promise<void> {
    const readme = readFileSync(join(REPOSITORY, 'README.md'), 'utf8');
    this.write('example.mjs', /^```js run\n(.*?)^```$/ms.exec(readme)![1]!);
    expect(await this.run(command, [...args, 'example.mjs'])).toMatch(/receipt sent to ann@example\.com$/);
  }
}

/** Returns a function that creates projects, which are deleted after the tests of the calling file. */
export function temporaryProjects(): (name: string) => Project {
  const parent = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-package-')));
  afterAll(() => rmSync(parent, { recursive: true, force: true }));
  return (name) => new Project(join(parent, name));
}

/** Returns the path of the package's tarball. CI packs once and sets `TARBALL`; otherwise this packs into `project`. */
export async function tarball(project: Project): Promise<string> {
  const packed = process.env['TARBALL'];
  if (packed !== undefined && existsSync(packed)) return realpathSync(packed);
  const args = ['pack', '--silent', '--pack-destination', project.directory, REPOSITORY];
  return project.path((await project.run('npm', args)).split('\n').at(-1)!);
}
