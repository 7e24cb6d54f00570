import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { COMMAND } from '../../../tools/test/command.ts';
import { Network } from '../shared-data/network.ts';
import { pause } from './workloads.ts';

const DRIVER = fileURLToPath(new URL('./partition-driver.ts', import.meta.url));
const NAMES = ['a', 'b', 'c'];

test.skipIf(Network.unavailableReason !== undefined)(
  'network namespaces: transactions stay strictly serializable while each node in turn is cut off, killed and paused',
  async () => {
    using network = new Network();
    const directory = mkdtempSync(join(tmpdir(), 'quorate-kv-'));
    const children = new Map<string, ChildProcess>();
    onTestFinished(() => {
      for (const child of children.values()) child.kill('SIGKILL');
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    });
    const run = (name: string, args: readonly string[]): ChildProcess => {
      const [command, ...prefix] = network.on(name);
      const child = spawn(command!, [...prefix, process.execPath, ...args], {
        stdio: ['pipe', 'pipe', name === 'app' ? 'inherit' : 'ignore'],
      });
      children.set(name, child);
      return child;
    };
    const hosts = new Map([...NAMES, 'app'].map((name) => [name, network.attach(name, 'left')]));
    const founders = NAMES.map((name) => `${name}=${hosts.get(name)}:7410`).join();
    const serve = (name: string): void => {
      const flags = [
        '--name',
        name,
        '--host',
        hosts.get(name)!,
        '--data-dir',
        join(directory, name),
        '--initial-cluster',
        founders,
      ];
      run(name, [COMMAND, 'serve', '--insecure', ...flags]).stdout!.resume();
    };
    NAMES.forEach(serve);
    const app = run('app', [DRIVER, NAMES.map((name) => `${hosts.get(name)}:7410`).join()]);
    const answers = createInterface({ input: app.stdout! })[Symbol.asyncIterator]();
    const tell = async (line: string): Promise<unknown> => {
      app.stdin!.write(`${line}\n`);
      return JSON.parse((await answers.next()).value!);
    };
    expect((await answers.next()).value).toBe('"started"');

    for (const name of NAMES) {
      network.cut();
      network.move(name, 'right');
      await Promise.all([tell('progress'), pause(2000)]);
      network.heal();
      network.move(name, 'left');
      await tell('progress');
      children.get(name)!.kill('SIGKILL');
      await tell('progress');
      serve(name);
      await Promise.all([tell('progress'), pause(3000)]);
      children.get(name)!.kill('SIGSTOP');
      await Promise.all([tell('progress'), pause(1500)]);
      children.get(name)!.kill('SIGCONT');
    }
    expect(await tell('finish')).toEqual({
      anomalies: '',
      committed: expect.toSatisfy((count: number) => count >= 1500),
    });
  },
  400_000,
);
